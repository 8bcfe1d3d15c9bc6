// Braid, Apache-2.0.
//
// What travels between nodes for AMQP. Most frames are the local messages without their actor handles.
#pragma once

#include <variant>

#include "actors/vhosts/definitions/followers.hpp"
#include "actors/vhosts/remote/stand_in.hpp"

namespace braid::amqp {

// -- between a stand-in and a server of queues ------------------------------------------------------------------------

struct ResumeSession {
  std::vector<StartConsuming> consumers = {};
  std::vector<Settle::Range> held = {};
};
/// Acknowledgements and rejections that the former leader may not have committed.
struct ResumeSettlements {
  std::vector<Settle::Range> ranges;
};
/// The requests before this frame may have reached a former leader.
struct SessionsResumed {
  std::uint32_t reports = 1;  ///< So many come from its node.
};
struct EndSession {};

struct QueueRequest {
  using Body =
      std::variant<ResumeSession, ResumeSettlements, SessionsResumed, EndSession, PublishToQueues, DelayMessages,
                   StartConsuming, StopConsuming, GrantCredit, GetMessage, Settle, SyncSettlements, ClaimMessages,
                   PeekQueue, RemoveMessages, DeclareQueue, ChangeQueue, DeleteQueue, PurgeQueue, DescribeQueues,
                   PassReplies, OpenVhost, DefineExchange, DropExchange, DefineBinding, DropBinding, DefineVhost,
                   DropVhost, DefinePolicy, DropPolicy, DefineQueue, DropQueue, EmptyQueue, QueueGone, FindSubscribers>;
  std::uint64_t session = 0;  ///< The id of its actor, where that matters.
  std::uint64_t number = 0;   ///< Its answer has the same. It is 0 if there is none.
  Body body = {};
};

struct RequestFailed {
  bool is_node_gone = false;  ///< Then its queues have gone too. Otherwise the outcome is unknown.
};
struct ShortageChanged {
  bool of_memory = false, of_disk = false;
  friend bool operator==(const ShortageChanged&, const ShortageChanged&) = default;
};

struct QueueEvent {
  using Body =
      std::variant<RequestFailed, Published, ConsumeStarted, ConsumeStopped, MessageGot, SettlementsSynced, QueuePeeked,
                   QueueEmptied, QueueDeclared, QueueChanged, QueuesDescribed, RepliesPassed, Defined, QueueDefined,
                   QueueDropped, DeliverMessages, ConsumerCancelled, ShortageChanged, SubscribersFound>;
  std::uint64_t session = 0;
  std::uint64_t number = 0;  ///< Of the request that it answers.
  Body body = {};
};

/// Adds the answer for further queues.
inline void merge(Published& whole, const Published& part) {
  if (part.error != QueueErrc::none) whole.error = part.error;
  whole.refused.insert(whole.refused.end(), part.refused.begin(), part.refused.end());
  whole.unknown.insert(whole.unknown.end(), part.unknown.begin(), part.unknown.end());
}

// -- between a follower of definitions and the feed -------------------------------------------------------------------

/// A follower's stream begins with the parts of its report. Then it confirms updates.
struct FollowerFrame {
  NodeReport part = {};
  std::uint32_t reports = 0;  ///< As in SessionsResumed, with the last part.
  std::uint64_t applied = 0;
};
struct DefinitionUpdate {
  std::vector<DefinitionChange> changes;
  std::uint64_t batch = 0;  ///< It is 0 unless this is the batch's last frame.
};

}  // namespace braid::amqp
