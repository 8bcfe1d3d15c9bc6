// Braid, Apache-2.0.
//
// What travels between a link and its home. The channels run between a shard's life and the epoch of the cluster's
// services.
#pragma once

#include <variant>

#include "actors/log/calls/channel.hpp"
#include "actors/sessions/shares/share_link.hpp"

namespace braid::mqtt {

struct MemberStanding {
  bool is_connected = false, is_busy = false;
  NodeId node{-1};  ///< Where its client is connected.
};

struct JoinGroups {
  std::uint64_t client = 0;
  std::uint32_t tenant = 0;
  std::vector<std::pair<Bytes, SubscribeOptions>> filters = {};
  MemberStanding standing = {};
};

struct LeaveGroups {
  std::vector<Bytes> filters;
};

/// The members that the channel has named so far are all that the shard has.
struct MembersReported {
  std::vector<std::uint64_t> names = {};  ///< As in NoteDelivered.
};

/// The member has left, and has not got the offered messages.
struct MemberGone {};

struct ShareRequest {
  using Body =
      std::variant<JoinGroups, LeaveGroups, MemberStanding, MembersReported, Redispatch, DeliveriesTaken, MemberGone>;
  std::uint64_t member = 0;
  std::uint64_t number = 0;  ///< Its answer has the same, or it answers that offer. It is 0 if there is no answer.
  Body body = {};
};

struct ShareEvent {
  using Body = std::variant<Subscribed, Unsubscribed, Redispatched, OfferDeliveries>;
  std::uint64_t member = 0;
  std::uint64_t number = 0;  ///< Of the request that it answers.
  Body body = {};
};

inline constexpr calls::ChannelKind<ShareRequest> kShareRequests{calls::Traffic::share_requests};
inline constexpr calls::ChannelKind<ShareEvent> kShareEvents{calls::Traffic::share_events};

}  // namespace braid::mqtt
