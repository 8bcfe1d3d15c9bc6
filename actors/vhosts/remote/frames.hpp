// Braid, Apache-2.0.
//
// What travels between nodes for AMQP. Most frames are the local messages without their actor handles.
#pragma once

#include <variant>

#include "actors/log/calls/channel.hpp"
#include "actors/vhosts/definitions/followers.hpp"
#include "actors/vhosts/remote/proxy.hpp"

namespace braid::amqp {

// -- between a proxy and a server of queues ------------------------------------------------------------------------

/// The first frame of a channel to a node. That then says which shards it serves.
struct Greeting {};
/// The proxy uses this node for the shard from now on. The frames of its resumption follow.
struct AttachShard {
  std::uint64_t opening = 0;  ///< As in ShardOpened.
};
struct ResumeSession {
  std::vector<StartConsuming> consumers = {};
  std::vector<Settle::Range> held = {};
};
/// Acknowledgements and rejections that the former leader may not have committed.
struct ResumeSettlements {
  std::vector<Settle::Range> ranges;
};
/// The shard's requests before this frame may have reached a former leader.
struct SessionsResumed {
  std::uint32_t proxies = 1;  ///< Its node has so many.
};
struct EndSession {};
/// It is answered when the hosts have all earlier requests for the shard.
struct ReachShard {};
/// A PeekQueue with a reservation, which lasts until EndReservation.
struct ReservingPeek {
  PeekQueue peek;
};
struct EndReservation {
  QueueId queue;
};

struct QueueRequest {
  using Body =
      std::variant<ResumeSession, ResumeSettlements, SessionsResumed, EndSession, PublishToQueues, DelayMessages,
                   StartConsuming, StopConsuming, GrantCredit, GetMessage, Settle, SyncSettlements, ClaimMessages,
                   PeekQueue, RemoveMessages, DeclareQueue, ChangeQueue, DeleteQueue, PurgeQueue, DescribeQueues,
                   PassReplies, OpenVhost, DefineExchange, DropExchange, DefineBinding, DropBinding, DefineVhost,
                   DropVhost, DefinePolicy, DropPolicy, DefineQueue, DropQueue, EmptyQueue, QueueGone, FindSubscribers,
                   Greeting, AttachShard, ReachShard, ReservingPeek, EndReservation, DeleteQueuesNamed>;
  std::uint64_t session = 0;  ///< The id of its actor, where that matters.
  std::uint64_t number = 0;   ///< Its answer has the same. It is 0 if there is none.
  Body body = {};
  /// They ascend, and there are none for local queues and definitions. Only PublishToQueues, SyncSettlements and
  /// DeleteQueuesNamed have several.
  std::vector<ShardId> shards = {};
  /// Unless it is 0, the store of definitions of this epoch has decided it. It is refused when a later one is known.
  LeaderEpoch decided_in{0};
  /// These stay with the proxy. For the publish of a client's connection they are its session, and when it came.
  std::uint64_t publisher = 0;
  std::int64_t since_ms = 0;
};

struct RequestFailed {
  bool is_node_gone = false;  ///< Then its queues have gone too. Otherwise the outcome is unknown.
};
struct ShortageChanged {
  bool of_memory = false, of_disk = false;
  friend bool operator==(const ShortageChanged&, const ShortageChanged&) = default;
};

/// The node has loaded the shard.
struct ShardOpened {
  LeaderEpoch epoch{0};
  std::uint64_t opening = 0;  ///< A node may load a shard twice in one epoch.
};
/// All nodes have attached to the shard, and this proxy's earlier requests have been begun.
struct ShardReady {};

struct QueueEvent {
  using Body = std::variant<RequestFailed, Published, ConsumeStarted, ConsumeStopped, MessageGot, SettlementsSynced,
                            QueuePeeked, QueueEmptied, QueueDeclared, QueueChanged, QueuesDescribed, RepliesPassed,
                            Defined, QueueDefined, QueueDropped, DeliverMessages, ConsumerCancelled, ShortageChanged,
                            SubscribersFound, ShardOpened, ShardReady>;
  std::uint64_t session = 0;
  std::uint64_t number = 0;  ///< Of the request that it answers.
  Body body = {};
  std::vector<ShardId> shards = {};  ///< It holds for these only. The others of its request have moved.
  bool is_partial = false;           ///< The proxy sets it if other shards have yet to answer.
};

inline constexpr calls::ChannelKind<QueueRequest> kQueueRequests{calls::Traffic::queue_requests},
    kDefinitionRequests{calls::Traffic::definition_requests};
inline constexpr calls::ChannelKind<QueueEvent> kQueueEvents{calls::Traffic::queue_events},
    kDefinitionEvents{calls::Traffic::definition_events};

/// A node that stops or drains fails requests that its successor will carry out.
inline bool reports_failure(const QueueEvent::Body& body) {
  const auto is_failure = [](const auto& it) {
    if constexpr (requires { it.error; })
      return it.error == QueueErrc::storage_failed || it.error == QueueErrc::unknown_outcome ||
             it.error == QueueErrc::shutting_down;
    else if constexpr (requires { it.refusal; })
      return it.refusal && it.refusal->code == ReplyCode::internal_error;
    else
      return false;
  };
  return std::holds_alternative<RequestFailed>(body) || std::visit(is_failure, body);
}

/// Adds the answer for further queues.
inline void merge(Published& whole, const Published& part) {
  if (part.error != QueueErrc::none) whole.error = part.error;
  whole.refused.insert(whole.refused.end(), part.refused.begin(), part.refused.end());
  whole.unknown.insert(whole.unknown.end(), part.unknown.begin(), part.unknown.end());
}

// -- between a follower of definitions and the feed -------------------------------------------------------------------

/// A follower's channel begins with the parts of its report. Then it confirms updates.
struct FollowerFrame {
  NodeReport part = {};
  bool is_last_part = false;
  std::uint64_t applied = 0;
};
struct DefinitionUpdate {
  std::vector<DefinitionChange> changes;
  std::uint64_t batch = 0;  ///< It is 0 unless this is the batch's last frame.
};

inline constexpr calls::ChannelKind<FollowerFrame> kDefinitionReports{calls::Traffic::definition_reports};
inline constexpr calls::ChannelKind<DefinitionUpdate> kDefinitionUpdates{calls::Traffic::definition_updates};

}  // namespace braid::amqp
