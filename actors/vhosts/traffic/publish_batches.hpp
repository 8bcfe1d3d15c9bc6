// Braid, Apache-2.0.
//
// What the publishes of one read become: a record batch for each set of queues that messages were routed to, so that a
// thousand publishes to one queue, or to the same ten, are one actor message and one journal entry per loop.
//
// Order per queue is kept: no queue is in two batches that are open at a time. A message for a set of queues that
// overlaps with an open batch for another set closes that one first. Batches come out in the order they were closed.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/message_record.hpp"
#include "actors/vhosts/traffic/queue_successors.hpp"
#include "codecs/amqp/types.hpp"
#include "model/batch_builder.hpp"

namespace braid::amqp {

/// Messages of one channel (AMQP 1.0: of one link) whose sequence numbers and places in a batch count up together.
struct Receipt {
  ChannelNumber channel = 0;
  std::uint64_t serial = 0;  ///< of the channel: its number may be another channel's by now
  std::uint64_t first = 0;   ///< sequence number; 0: of a transaction
  std::uint32_t count = 0;
  std::uint32_t record = 0;  ///< of the first, in the batch
};

struct SealedBatch {
  struct Target {
    std::uint32_t loop = 0;
    std::vector<QueueId> queues;
  };
  Bytes batch;
  std::vector<Target> targets;  ///< by loop, each once
  std::uint8_t priority = 0;
  bool persistent = false;
  std::uint32_t count = 0;
  std::vector<Receipt> receipts;
  std::int64_t delay_ms = 0;  ///< not 0: it waits at an exchange, and `targets` is one that says nothing
  std::string delayed_at = {};
};

class PublishBatches {
 public:
  struct Message {
    MessageRecordEncoder::Publish publish;
    bool persistent = false;
    std::uint8_t priority = 0;
  };

  /// One that is emptied by `take_portion`.
  static PublishBatches for_transaction();

  /// For `queues`, which are not empty and each there once. `receipt` (first, channel and serial) when the publisher
  /// wants to know what becomes of it. False: the message is too large for a batch.
  bool add(const VhostView& vhost, std::span<const QueueNumber> queues, const Message& message, Timestamp arrived,
           const Receipt* receipt);
  /// One that waits before the exchange routes it (actors/queues/delays.hpp).
  bool add_delayed(std::string_view exchange, std::int64_t delay_ms, const Message& message, Timestamp arrived,
                   const Receipt* receipt);
  /// One that is routed already, and waits before it enters these queues. It then has `ttl_ms` to live.
  bool add_scheduled(const VhostView& vhost, std::span<const QueueNumber> queues, std::int64_t delay_ms,
                     std::optional<std::int64_t> ttl_ms, Message message, Timestamp arrived, const Receipt* receipt);
  /// Closes all and gives them away.
  std::vector<SealedBatch> take();
  /// For the commit of a transaction, which may have a batch for each message: the first of them, as many as a turn
  /// can send and an actor can wait for. They arrive `now`, at the queues that have their names by then. Nothing is
  /// added until all are taken.
  std::vector<SealedBatch> take_portion(const VhostView& vhost, Timestamp now);
  bool empty() const { return open_.empty() && sealed_.empty(); }
  /// Encoded so far.
  std::uint64_t bytes() const;
  void clear();

 private:
  /// More than these at a time are not worth looking through for each message.
  static constexpr std::size_t max_open = 16;
  /// A batch beyond this is closed, so that no single one holds up a loop.
  static constexpr std::size_t good_batch_bytes = 1u << 20;

  struct Open {
    std::vector<QueueNumber> queues;       ///< as they were routed
    std::vector<std::uint32_t> by_number;  ///< the same, sorted
    std::vector<SealedBatch::Target> targets;
    std::uint64_t version = 0;  ///< of the virtual host: in another one the numbers may be those of other queues
    bool has_priorities = false;
    std::uint8_t priority = 0;
    bool persistent = false;
    BatchBuilder builder;
    std::vector<Receipt> receipts;
  };
  Open& open_for(const VhostView& vhost, std::span<const QueueNumber> queues, std::uint8_t priority);
  Open& make(const VhostView& vhost, std::span<const QueueNumber> queues, std::uint8_t priority);
  void seal(Open& open);
  /// Returns how many queues it has looked up.
  std::size_t readdress(const VhostView& vhost, SealedBatch& sealed) const;
  static void note(Open& open, const Receipt& receipt);

  MessageRecordEncoder encoder_;
  std::vector<Open> open_;
  std::vector<SealedBatch> sealed_;
  std::size_t taken_ = 0;  ///< of these, in portions
  std::uint64_t sealed_bytes_ = 0;
  std::unique_ptr<QueueSuccessors> successors_;  ///< of a transaction
};

}  // namespace braid::amqp
