// Braid, Apache-2.0.
//
// The vocabulary of queues: what one promises, how a message of one is named, and what can become of it. Shared by the
// state machine (this room), the actors that drive it, and the protocols on top.
#pragma once

#include <cstdint>
#include <optional>

#include "model/ids.hpp"

namespace braid {

/// A queue for as long as it lives and this process runs. What outlives the process refers to queues by name. It is
/// made of the queue's shard and its number there, so that whoever meets a log of a queue knows where it belongs.
using QueueId = StrongId<struct QueueIdTag, std::uint64_t>;
inline constexpr unsigned kQueueNumberBits = 40;
inline constexpr QueueId queue_id(ShardId shard, std::uint64_t number) {
  return QueueId(std::uint64_t{shard.value} << kQueueNumberBits | number);
}

/// A local queue lives on one node of a cluster, and is not replicated. Its id has that node in place of a shard, and
/// leaves the bit of sessions' queues clear. Its logs are in shard 0 of a journal of their own.
inline constexpr std::uint64_t kLocalQueueBit = 1ull << 63, kLocalQueueNumbers = 1ull << 31;
inline constexpr bool is_local_queue(QueueId queue) {
  return (queue.value & kLocalQueueBit) != 0;
}
inline constexpr QueueId local_queue_id(NodeId node, std::uint64_t number) {
  const auto bits = static_cast<std::uint64_t>(node.value);
  return QueueId(kLocalQueueBit | bits >> 8 << kQueueNumberBits | (bits & 0xff) << 31 | number % kLocalQueueNumbers);
}
inline constexpr NodeId node_of(QueueId local) {
  const std::uint64_t high = (local.value & ~kLocalQueueBit) >> kQueueNumberBits, low = local.value >> 31 & 0xff;
  return NodeId(static_cast<std::int32_t>(high << 8 | low));
}

inline constexpr ShardId shard_of(QueueId queue) {
  return is_local_queue(queue) ? ShardId(0) : ShardId(static_cast<std::uint32_t>(queue.value >> kQueueNumberBits));
}
inline constexpr std::uint64_t number_of(QueueId queue) {
  return queue.value & ((1ull << kQueueNumberBits) - 1);
}

/// A queue's log is one partition per message priority, all in one journal. Their ids lie above all that the catalog
/// gives out, so that the journal needs no catalog entry per queue.
inline constexpr std::uint64_t kQueuePartitionBit = 1ull << 62;
inline constexpr unsigned kPriorityBits = 8;
inline constexpr PartitionId queue_partition(QueueId queue, std::uint8_t priority) {
  const std::uint64_t bits = is_local_queue(queue) ? queue.value % kLocalQueueNumbers : queue.value;
  return PartitionId(kQueuePartitionBit | bits << kPriorityBits | priority);
}
inline constexpr bool is_queue_partition(PartitionId partition) {
  return (partition.value & kQueuePartitionBit) != 0;
}
inline constexpr QueueId queue_of(PartitionId partition) {
  return QueueId((partition.value & ~kQueuePartitionBit) >> kPriorityBits);
}
inline constexpr bool is_queue_of(ShardId shard, PartitionId partition) {
  return is_queue_partition(partition) && shard_of(queue_of(partition)) == shard;
}
inline constexpr std::uint8_t priority_of(PartitionId partition) {
  return static_cast<std::uint8_t>(partition.value);
}

/// The queue of a session, which nobody declares: its protocol keeps the numbers and says which of them live, and one
/// that nobody reads is nothing but its log. Number 0 is no session's.
inline constexpr std::uint64_t kSessionQueueBit = 1ull << (kQueueNumberBits - 1);
inline constexpr QueueId session_queue(ShardId shard, std::uint64_t number) {
  return QueueId(std::uint64_t{shard.value} << kQueueNumberBits | kSessionQueueBit | number);
}
inline constexpr bool is_session_queue(QueueId queue) {
  return (queue.value & kSessionQueueBit) != 0;
}
inline constexpr std::uint64_t session_queue_number(QueueId queue) {
  return queue.value & (kSessionQueueBit - 1);
}

/// Replicas tell logs apart by their ids alone, so a number whose log was dropped must not come back. In a replicated
/// shard this log has no records, and ends behind the highest such number: of sessions' queues, or of the others.
inline constexpr PartitionId spent_numbers_partition(ShardId shard, bool of_sessions) {
  return queue_partition(session_queue(shard, 0), of_sessions ? 1 : 2);
}

/// What happens when a queue is at its limit.
enum class Overflow : std::uint8_t {
  drop_head = 0,                   ///< the oldest ready messages go
  reject_publish = 1,              ///< the new ones are refused
  reject_publish_dead_letter = 2,  ///< refused, and handed to the dead-letter output as well
};

/// Which messages wait before they are delivered again, as in RabbitMQ 4.3. A message has failed if it was rejected or
/// its consumer was lost. Any other message that comes back is returned.
enum class RetryType : std::uint8_t { disabled = 0, all = 1, failed = 2, returned = 3 };

/// The delay is `min_ms` times the number of counted deliveries, within these bounds.
struct DelayedRetry {
  RetryType type = RetryType::disabled;
  std::int64_t min_ms = 0, max_ms = 0;

  friend bool operator==(const DelayedRetry&, const DelayedRetry&) = default;
};

/// Rules of one queue. The engine keeps to them and knows nothing of where they come from (arguments, policies).
struct QueueSettings {
  bool durable = true;                  ///< survives a restart; a queue that is not is gone with the process
  bool auto_delete = false;             ///< goes when its last consumer has gone
  bool single_active_consumer = false;  ///< one consumer at a time gets messages, the others wait
  bool yields_to_priority = false;      ///< the single active consumer gives way to one of a higher priority
  bool dead_letter = false;             ///< what is refused, expires or is dropped goes to the dead-letter output
  bool keep_dead_letters = false;       ///< until somebody has taken them; they count for the limits meanwhile
  std::uint8_t max_priority = 0;        ///< messages have priorities 0 to this
  Overflow overflow = Overflow::drop_head;
  std::optional<std::int64_t> message_ttl_ms;     ///< from arrival; 0: delivered at once or not at all
  std::optional<std::int64_t> expires_ms;         ///< the queue goes when it was unused for so long
  std::optional<std::uint64_t> max_length;        ///< ready messages
  std::optional<std::uint64_t> max_length_bytes;  ///< bodies of ready messages
  std::optional<std::uint32_t> delivery_limit;    ///< returns after which a message is not delivered again
  DelayedRetry delayed_retry = {};
  friend bool operator==(const QueueSettings&, const QueueSettings&) = default;
};

/// Why a message left its queue other than by being acknowledged.
enum class DeadReason : std::uint8_t { rejected = 0, expired = 1, maxlen = 2, delivery_limit = 3 };

/// What a consumer says of a message that it was given.
enum class Settlement : std::uint8_t {
  acknowledge = 0,
  reject = 1,             ///< it leaves the queue, to the dead-letter output if there is one
  requeue = 2,            ///< back to its place; counts towards the delivery limit
  requeue_uncounted = 3,  ///< back to its place; the consumer could not help it (a channel closed in order)
  receive = 4,            ///< the consumer has it, and will say when it is done with it; never delivered again
  finish = 5,             ///< done with what was received, by this consumer or one before
  nack = 6,               ///< As `requeue`, but for a delayed retry the message is returned and has not failed.
};

}  // namespace braid
