// Braid, Apache-2.0.
//
// What a proxy keeps of one connection: all that the next leader of its shard has to be told of it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "actors/log/calls/pending_requests.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/sessions/remote/frames.hpp"

namespace braid::mqtt {

struct RemoteConnection {
  struct SharedFilter {
    SubscribeOptions options;
    bool is_granted = false;
  };

  ShardId shard{0};
  TakeoverTarget session = {};  ///< It is null when the connection has ended, and only `settlement` is left to do.
  RemoteClaim claim = {};
  std::optional<FencingToken> token = {};  ///< It is unset until the claim is granted.
  std::uint64_t lasting = 0;               ///< The number of its session, if that outlives it.
  /// The proxy's channel in which the leader has heard of it last, or 0. Until then nothing else is sent.
  std::uint64_t known_in_channel = 0;
  bool has_had_will = false, publishes_will = false;
  bool is_busy = false;
  bool takes_deliveries = true;
  std::uint64_t last_offer = 0;  ///< The newest OfferDeliveries::number that the session has got for certain.
  calls::PendingRequests<SessionRequest, SessionEvent> requests = {};
  std::map<std::string, SharedFilter, std::less<>> shared_filters = {};  ///< Of a clean session.
  std::unique_ptr<SettleClient> settlement = {};

  ResumeConnection resumption() const {
    ResumeConnection resume{claim, *token, lasting, requests.empty() ? 0 : requests.all().rbegin()->first, {}, is_busy};
    for (const auto& [filter, its] : shared_filters)
      if (its.is_granted) resume.shared_filters.emplace_back(Bytes::copy(filter), its.options);
    return resume;
  }

  /// The end of a connection whose claim has had no answer, and which an earlier leader may have stored.
  SettleClient withdrawal() const {
    const auto departure = std::make_shared<Departure>();
    departure->accepted = false;
    return {claim.client_id, claim.holder.id, false, departure};
  }

  /// Whether the log may have something of it that its end has to change.
  bool may_be_stored() const { return !token || lasting != 0 || has_had_will; }
};

/// What a proxy keeps of one shard.
struct RemoteShard {
  interest::Destination leader = {};  ///< It never goes back.
  std::unique_ptr<calls::Channel<SessionRequest>> channel = {};
  std::uint64_t channel_number = 0;
  std::set<std::uint64_t> connections = {};
  std::deque<std::uint64_t> shared_names = {};  ///< As in ConnectionsResumed.
};

}  // namespace braid::mqtt
