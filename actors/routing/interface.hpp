// Braid, Apache-2.0.
//
// The two actors behind subscriptions. Each loop has a router, which knows the subscriptions of that loop's sessions;
// the node has one keeper of retained messages.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/log/published.hpp"
#include "actors/queues/interface.hpp"
#include "model/bytes.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

/// A message on its way to subscribers of one loop: made once per record, shared by all of them.
struct Publication {
  Bytes topic;  ///< MQTT topic name
  Bytes payload;
  Bytes properties;  ///< MQTT 5 property block without its length and without expiry: forwarded as it is
  std::optional<std::uint32_t> expiry_interval_s;  ///< what the publisher gave
  Timestamp published{-1};                         ///< when the broker got it; expiry counts from here
  std::uint8_t qos = 0;                            ///< the publisher's
  bool retain = false;                             ///< the publisher's flag (for Retain As Published)
  std::uint64_t publisher = 0;                     ///< client that published (client_number), for No Local
  std::uint64_t name = 0;                          ///< if it may come only once (actors/log/publish_names.hpp)
  TopicId stored_in = {};  ///< none for live traffic, and for what a queue or the keeper of retained messages gives
  /// The key of a stored record that no MQTT client has published, for the console. It is empty if the record has
  /// none, and absent if it is longer than `kMaxShownKeyBytes`.
  std::optional<std::string> record_key = {};
};
inline constexpr std::size_t kMaxShownKeyBytes = 1024;
/// What a session gets of one published batch.
struct Delivery {
  std::shared_ptr<const Publication> publication;
  std::uint8_t qos = 0;  ///< already the smaller of the publisher's and the granted one
  bool retain = false;   ///< flag to send
  std::vector<std::uint32_t> subscription_identifiers;
  std::uint64_t share = 0;  ///< number of the shared subscription that it is for; 0: for none
};
struct Deliver {
  std::uint64_t session = 0;
  std::vector<Delivery> deliveries;
};
using SubscriberActor = caf::typed_actor<caf::reacts_to<Deliver>>;

struct SubscribeOptions {
  std::uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;
  std::uint32_t subscription_identifier = 0;  ///< 0: none
};
/// Numbers of sessions that outlive their connection. Their messages are stored in the session's queue, which the rest
/// of the number names; what is not (QoS 0) goes to the subscriber while it is connected.
inline constexpr std::uint64_t kLastingSession = 1ull << 63;
inline constexpr std::uint64_t lasting_session(QueueId queue) {
  return kLastingSession | queue.value;
}
inline constexpr bool is_lasting(std::uint64_t session) {
  return (session & kLastingSession) != 0;
}
inline constexpr QueueId queue_of_session(std::uint64_t session) {
  return QueueId(session & ~kLastingSession);
}

/// `session` is unique on the node and non-zero. A session's subscriptions lie with one router, on the loop where it
/// began; those of "$share/..." filters lie with the router that `share_loop` says, whoever the members are. Answered
/// when messages published on any node from now on are delivered.
struct Subscribe {
  std::uint64_t session = 0;
  std::uint64_t client = 0;  ///< client_number of its client identifier
  bool wants_retained = false;
  SubscriberActor subscriber;
  std::vector<std::pair<Bytes, SubscribeOptions>> filters;
  bool connected = true;
  std::uint32_t tenant = 0;  ///< it gets names of this number only (model/tenant.hpp); 0: all
  bool is_remote = false;    ///< The subscriber passes its messages on to another node, and is waited for.
  bool is_resumed = false;   ///< It has been confirmed before, so the answer waits for no other node.
};
/// Those of many sessions at the start, when there may be a million and nobody wants to know what became of each.
struct RestoreSubscriptions {
  std::shared_ptr<std::vector<Subscribe>> requests;
};
struct Subscribed {
  std::vector<bool> existed;  ///< per filter: replaced a subscription
  /// For FindRetained, when retained messages are wanted: what was kept up to this mark did not come live, and what is
  /// kept later does. There is no mark where messages are routed on other nodes too.
  std::uint64_t as_of = UINT64_MAX;
  std::vector<std::size_t> refused = {};  ///< places of exclusive filters that another session has, ascending
};
struct Unsubscribe {
  std::uint64_t session = 0;
  std::vector<Bytes> filters;
};
struct Unsubscribed {
  std::vector<bool> existed;
};
/// The session ended: its subscriptions, which it names, go.
struct ForgetSession {
  std::uint64_t session = 0;
  std::vector<Bytes> filters;
};
/// The session's deliveries go elsewhere from now on: its connection ended, or another one resumed it. The answer comes
/// behind all deliveries that were sent to the subscriber of before.
struct Rebind {
  std::uint64_t session = 0;
  SubscriberActor subscriber;
  bool connected = false;
};
struct Rebound {};
/// A member of shared subscriptions does not keep up, or does again: the others come first.
struct MemberBusy {
  std::uint64_t session = 0;
  bool busy = false;
  NodeId node{-1};                     ///< Where its client is connected, unless that is this node.
  std::optional<bool> connected = {};  ///< It takes the place of Rebind for a member that is reached by calls.
};
/// Messages of a shared subscription for which `session` was chosen and which it did not acknowledge, for another one.
struct Redispatch {
  std::uint64_t share = 0;
  std::uint64_t session = 0;
  bool to_connected = false;  ///< all of them to connected members, or none at all
  std::vector<Delivery> deliveries;
};
struct Redispatched {
  bool taken = false;
};
/// Whether anybody on this loop would get a message of this topic name, besides what No Local leaves out. Sessions that
/// are away count.
struct FindSubscribers {
  Bytes topic;
  std::uint64_t publisher = 0;
};
struct SubscribersFound {
  bool any = false;
};
/// The subscriptions of this loop that a topic name matches, for an operator.
struct ListSubscribers {
  Bytes topic;
  std::uint32_t limit = 100;
};
struct SubscribersListed {
  struct Match {
    std::uint64_t client = 0;  ///< client_number; 0 for a shared subscription
    std::string shared = {};   ///< its filter, with "$share/"
    std::uint8_t qos = 0;
    bool connected = true;  ///< of a shared one: any member
    bool lasting = false;
  };
  std::vector<Match> matches;
  bool more = false;
};
/// Retained messages for a new subscription that were replaced after it began. They go to the session after the live
/// messages that the router already has.
struct DeliverRetained {
  std::uint64_t session = 0;
  std::vector<Delivery> deliveries;
};

/// Members of shared subscriptions have got these QoS 2 messages (PublishNames::by). When the router answers, the
/// node's member also has all filters that it has announced.
struct NoteDelivered {
  std::vector<std::uint64_t> names;
};
struct DeliveredNoted {};

/// The node has founded a cluster, whose other nodes have to know of the subscriptions that it has already.
struct AnnounceSubscriptions {};

/// The cluster's services have ended here. The router removes the subscriptions of the common shard, and those of clean
/// sessions that have ended and left them to the shard services. Then it calls `done`.
struct DropShardSubscriptions {
  std::function<void()> done;
};

using RouterActor = caf::typed_actor<
    caf::reacts_to<PublishBatch>, caf::replies_to<FindSubscribers>::with<SubscribersFound>,
    caf::replies_to<ListSubscribers>::with<SubscribersListed>, caf::replies_to<InterestChanged>::with<InterestNoted>,
    caf::replies_to<Subscribe>::with<Subscribed>, caf::replies_to<Unsubscribe>::with<Unsubscribed>,
    caf::reacts_to<ForgetSession>, caf::replies_to<Rebind>::with<Rebound>, caf::reacts_to<MemberBusy>,
    caf::replies_to<Redispatch>::with<Redispatched>, caf::replies_to<RestoreSubscriptions>::with<Subscribed>,
    caf::reacts_to<AnnounceSubscriptions>, caf::reacts_to<DropShardSubscriptions>, caf::reacts_to<DeliverRetained>,
    caf::replies_to<NoteDelivered>::with<DeliveredNoted>>;

/// Returns the retained message as a new subscription gets it.
inline Delivery retained_delivery(std::shared_ptr<const Publication> message, std::uint8_t granted_qos,
                                  std::uint32_t subscription_identifier) {
  const std::uint8_t qos = std::min(granted_qos, message->qos);
  Delivery delivery{std::move(message), qos, true, {}, 0};
  if (subscription_identifier != 0) delivery.subscription_identifiers.push_back(subscription_identifier);
  return delivery;
}

/// What No Local compares: the same for all connections and sessions of a client identifier [MQTT-3.8.3-3]. Never 0.
inline std::uint64_t client_number(std::string_view client_id) {
  return std::hash<std::string_view>{}(client_id) | 1;
}

/// How far the keeper has come; asked by routers for new subscriptions. All that it kept before is in front of the
/// answer, all that it keeps later behind it: a subscription that comes into force with the answer gets every retained
/// message once, from a look-up or live.
struct MarkRetained {};
struct RetainedMarked {
  std::uint64_t as_of = 0;
};
/// The subscription that a look-up is for. It gets the messages that were replaced after its mark by DeliverRetained.
struct RetainedTaker {
  std::uint64_t session = 0;  ///< 0: nobody gets these.
  std::uint8_t router = 0;    ///< As in the state of a clean session.
  std::uint8_t qos = 0;
  std::uint32_t subscription_identifier = 0;
};

/// A place among the changes that one keeper has made.
struct RetainedCursor {
  std::uint64_t keeper = 0, sequence = 0;
};

/// The next retained messages under a filter; a cursor in the caller's hands, so that nothing piles up for a slow
/// subscriber.
struct FindRetained {
  Bytes filter;
  Bytes position;  ///< of the last answer; empty to begin
  std::uint32_t limit = 100;
  std::uint64_t as_of = UINT64_MAX;  ///< without what was retained behind this mark
  RetainedTaker taker = {};
  std::vector<Bytes> names = {};  ///< Unless it is empty, these topic names take the place of the filter.
  // The rest is for links (linked_retained.hpp).
  bool wants_marks = false;
  /// With it, `names` are filters, and what has changed under them is found. A deletion has no payload.
  std::optional<RetainedCursor> changed_since = {};
  std::uint64_t source = 0;  ///< Unless it is 0, the messages from this source are found, without their content.
};
struct RetainedFound {
  Bytes position;  ///< to go on from
  std::vector<std::shared_ptr<const Publication>> messages;
  bool more = false;
  std::vector<std::string> marks = {};  ///< One for each message, which is empty unless a link has brought that.
  RetainedCursor cursor = {};           ///< The next changes are asked for with it.
  bool has_gap = false;                 ///< The changes before `cursor` are not known.
};
/// What a look-up has found goes into a stored session's queue by way of the keeper. A newer message under one of those
/// names may have gone there meanwhile, and the old one behind it would be the client's last word for good.
struct QueueRetained {
  QueueId queue;
  std::vector<Delivery> deliveries;
  std::uint64_t as_of = 0;  ///< of the look-up: what was replaced or cleared behind this mark is left out
  Bytes filter = {};
  RetainedTaker taker = {};
};
struct RetainedQueued {
  StoredForSessions stored;
  std::uint64_t left_out = 0;
};
using RetainedActor =
    caf::typed_actor<caf::replies_to<Retain>::with<Retained>, caf::replies_to<MarkRetained>::with<RetainedMarked>,
                     caf::replies_to<FindRetained>::with<RetainedFound>,
                     caf::replies_to<QueueRetained>::with<RetainedQueued>>;

}  // namespace braid

BRAID_MESSAGE(braid::Deliver)
BRAID_MESSAGE(braid::Subscribe)
BRAID_MESSAGE(braid::Subscribed)
BRAID_MESSAGE(braid::Unsubscribe)
BRAID_MESSAGE(braid::Unsubscribed)
BRAID_MESSAGE(braid::ForgetSession)
BRAID_MESSAGE(braid::Rebind)
BRAID_MESSAGE(braid::Rebound)
BRAID_MESSAGE(braid::MemberBusy)
BRAID_MESSAGE(braid::Redispatch)
BRAID_MESSAGE(braid::Redispatched)
BRAID_MESSAGE(braid::FindSubscribers)
BRAID_MESSAGE(braid::SubscribersFound)
BRAID_MESSAGE(braid::ListSubscribers)
BRAID_MESSAGE(braid::SubscribersListed)
BRAID_MESSAGE(braid::RestoreSubscriptions)
BRAID_MESSAGE(braid::AnnounceSubscriptions)
BRAID_MESSAGE(braid::DropShardSubscriptions)
BRAID_MESSAGE(braid::DeliverRetained)
BRAID_MESSAGE(braid::NoteDelivered)
BRAID_MESSAGE(braid::DeliveredNoted)
BRAID_MESSAGE(braid::MarkRetained)
BRAID_MESSAGE(braid::RetainedMarked)
BRAID_MESSAGE(braid::FindRetained)
BRAID_MESSAGE(braid::RetainedFound)
BRAID_MESSAGE(braid::QueueRetained)
BRAID_MESSAGE(braid::RetainedQueued)
