// Braid, Apache-2.0.
//
// What travels between a proxy and a shard's leader. Most frames are the local messages without their actor handles.
// Each channel runs between the proxy's incarnation and one life of a shard.
#pragma once

#include <variant>

#include "actors/routing/offer.hpp"
#include "actors/routing/origin/publish_frames.hpp"
#include "actors/sessions/remote/proxy.hpp"
#include "actors/sessions/session_state.hpp"

namespace braid::mqtt {

/// A ClaimClient. A connection that has its identifier sends it again to change its expiry or its will.
struct RemoteClaim {
  std::string client_id = {};
  bool clean_start = true;
  std::uint32_t expiry_s = 0;
  std::shared_ptr<const WillMessage> will = {};
  calls::OwnerNames user = {};
  bool respects_owner = false;
  RemoteHolder holder = {};
  SubscriberActor session = {};  ///< Only a leader on the connection's own node gets this.
};

/// A connection that an earlier leader has granted. Its unanswered requests follow.
struct ResumeConnection {
  RemoteClaim claim;
  FencingToken token;
  std::uint64_t session = 0;       ///< As in AttachClient.
  std::uint64_t last_request = 0;  ///< Requests up to this one may have been carried out before.
  std::vector<std::pair<Bytes, SubscribeOptions>> shared_filters = {};  ///< Of a clean session.
  bool is_busy = false;
};

/// The last frame of a connection. It is answered by ClientSettled if it has a number.
struct EndConnection {
  SettleClient settlement;
};

/// The proxy has resumed or settled all connections of the shard that it had at the beginning of this channel.
struct ConnectionsResumed {
  /// The newest QoS 2 messages that its clean sessions have got by shared subscriptions (PublishNames::by).
  std::vector<std::uint64_t> shared_names = {};
};

struct SessionRequest {
  using Body = std::variant<RemoteClaim, ResumeConnection, EndConnection, SettleClient, ConnectionsResumed,
                            ChangeSubscriptions, RetainedSent, NoteIds, braid::Subscribe, braid::Unsubscribe,
                            MemberBusy, Redispatch, DeliveriesTaken, QueueRetained>;
  std::uint64_t connection = 0;  ///< The id of the session's actor.
  std::uint64_t number = 0;      ///< Its answer has the same. It is 0 if there is none.
  Body body = {};
};

/// The actor that a request was for has ended.
struct RequestFailed {};

struct SessionEvent {
  using Body = std::variant<RequestFailed, ClientClaimed, ClientSettled, SubscriptionsChanged, IdsNoted, Subscribed,
                            Unsubscribed, Redispatched, RetainedQueued, TakenOver, Deliver, OfferDeliveries>;
  std::uint64_t connection = 0;
  std::uint64_t number = 0;  ///< Of the request that it answers. An offer has one of its own, for DeliveriesTaken.
  Body body = {};
};

inline constexpr calls::ChannelKind<SessionRequest> kSessionRequests{calls::Traffic::session_requests};
inline constexpr calls::ChannelKind<SessionEvent> kSessionEvents{calls::Traffic::session_events};

}  // namespace braid::mqtt
