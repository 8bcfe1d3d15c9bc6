// Braid, Apache-2.0.
//
// What waits for one MQTT client that does not keep up, in a session that ends with its connection. A small window lies
// in memory; what is beyond it goes to the log and is read back as the client takes it. Order is kept: once something
// lies on the log, whatever comes goes behind it until the log is read out. Both parts together are bounded, in bytes
// and messages; what does not fit is refused, and the owner counts it.
//
//   push -> [ memory ] -> pop              while nothing is on the log
//   push -> [ spill ] -> log -> [ memory ] -> pop
//
// Owned by one actor at a time, through a shared pointer that unanswered requests keep: the session, and when that has
// ended the registry of clients, if others may get what is left. It may change hands while it is `quiet`.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "actors/log/services.hpp"
#include "actors/log/spill/log_fifo.hpp"
#include "actors/routing/delivery_record.hpp"
#include "actors/sessions/pinned_blocks.hpp"
#include "model/fifo.hpp"

namespace braid::mqtt {

class DeliveryQueue : public std::enable_shared_from_this<DeliveryQueue> {
 public:
  struct Limits {
    std::uint64_t memory_bytes = 1u << 20;
    std::uint64_t max_bytes = 64u << 20;
    std::uint64_t max_messages = 100'000;
  };
  DeliveryQueue(const Limits& limits, MemoryBudget& budget) : limits_(limits), unwritten_(budget) {}

  /// From now on it begins to write nothing to a log.
  void stay_in_memory() { limits_.memory_bytes = limits_.max_bytes; }
  /// False when the limits leave no room for it. `work` is to be called behind a run of these.
  bool push(Delivery delivery);
  /// Whether the first that waits is in memory.
  bool ready() const { return !memory_.empty(); }
  const Delivery& front() const { return memory_.front().delivery; }
  Delivery pop();
  /// Nothing waits, in memory or elsewhere.
  bool empty() const { return memory_.empty() && !spilled(); }
  /// Some of it is, or goes, on the log.
  bool spilled() const { return !spill_.empty() || (log_ && log_->unread() != 0); }
  std::uint64_t messages() const { return messages_; }
  std::uint64_t bytes() const { return bytes_; }
  /// From now on what others keep as well counts for its share of it.
  void share_memory();
  /// What the part in memory takes there; what is on its way to the log is counted by the queue itself.
  std::uint64_t memory_bytes() const { return memory_.size() * (sizeof(Item) + sizeof(Publication)) + blocks_.bytes(); }
  /// Messages that the log could not take or give back, since the last call.
  std::uint64_t take_lost() { return std::exchange(lost_, 0); }

  /// Nothing that was asked for is unanswered, and nothing waits to be written.
  bool quiet() const { return !taking_ && !pausing_ && spill_.empty() && (!log_ || log_->idle()); }

  /// Writes and reads what is due. `changed` is called, later, when something came of it.
  template <class Self>
  void work(Self* self, LogServices& services, std::function<void()> changed);

  /// Everything that is in memory, written or not: the queue is given up.
  std::vector<Delivery> take_memory();
  /// How many of a shared subscription wait on the log.
  std::uint64_t shared_on_log() const { return shared_on_log_; }

  /// The end of a queue that is quiet: its partition goes back.
  template <class Self>
  void give_back(Self* self, LogServices& services);

 private:
  struct Item {
    Delivery delivery;
    Offset offset{-1};  ///< on the log; -1 when it never was there
    PinnedBlocks::Run run = 0;
  };
  struct Sealed {
    Bytes batch;
    std::uint32_t records = 0;
    std::uint64_t bytes = 0;
    std::uint64_t shared = 0;
  };
  static constexpr std::size_t kGoodBatchBytes = 256u << 10;
  static constexpr std::uint32_t kReadBytes = 256u << 10;
  /// A disk that fails to read is waited for, as by a StateLog. Other failures are tried so often.
  static constexpr unsigned kReadTries = 5;
  static constexpr std::int64_t kReadAgainMs = 1000;

  void put(Delivery delivery, Offset offset);
  /// Takes an item out of the account of what is in memory.
  void release(const Item& item);
  /// `bytes` wait to be written, or do not any more.
  void note_unwritten(std::int64_t bytes) {
    unwritten_bytes_ += static_cast<std::uint64_t>(bytes);
    unwritten_.set(unwritten_bytes_);
  }
  std::vector<Sealed> seal(Timestamp now);
  void forget(std::uint64_t messages, std::uint64_t bytes);
  void lose(std::uint64_t messages, std::uint64_t bytes);
  void lose_spill();
  /// A record came back from the log.
  void came_back(const BatchWalker& walker, const RecordView& record);
  /// What memory still needs of the log begins here.
  Offset needed() const;

  Limits limits_;
  Fifo<Item> memory_;
  std::uint64_t memory_bytes_ = 0;
  PinnedBlocks blocks_;          ///< that `memory_` lies in
  std::vector<Delivery> spill_;  ///< waits to be written
  BudgetShare unwritten_;        ///< that, and what is being written
  std::uint64_t unwritten_bytes_ = 0;
  std::optional<LogFifo> log_;
  bool taking_ = false;    ///< a partition was asked for
  bool pausing_ = false;   ///< behind a read that the disk has failed
  unsigned failures_ = 0;  ///< reads that failed, one behind the other
  std::uint64_t messages_ = 0, bytes_ = 0;
  std::uint64_t shared_on_log_ = 0;
  std::uint64_t lost_ = 0;
};

inline DeliveryQueue::Limits queue_limits(const MqttSettings& settings) {
  return {settings.queue_memory_bytes, settings.max_queued_bytes, settings.max_queued_messages};
}

template <class Self>
void DeliveryQueue::work(Self* self, LogServices& services, std::function<void()> changed) {
  const auto alive = shared_from_this();
  if (!spill_.empty() && !log_) {
    if (taking_) return;
    taking_ = true;
    auto taken = [this, alive, self, &services, changed](const PartitionTaken& reply) {
      taking_ = false;
      if (reply.error == Errc::none)
        log_.emplace(reply.partition, reply.start);
      else
        lose_spill();
      work(self, services, changed);
      changed();
    };
    ask(self, services.partition_pool, TakePartition{}, taken, [taken](caf::error) {
      taken(PartitionTaken{Errc::shutting_down, PartitionId{0}, Offset{0}});
    });
    return;
  }
  if (!spill_.empty()) {
    for (auto& sealed : seal(services.loop.wall_clock())) {
      shared_on_log_ += sealed.shared;
      log_->append(self, services.partitions, std::move(sealed.batch), sealed.records,
                   [this, alive, self, &services, changed, records = sealed.records, bytes = sealed.bytes,
                    shared = sealed.shared](Errc error) {
                     note_unwritten(-static_cast<std::int64_t>(bytes));
                     if (error != Errc::none) {
                       shared_on_log_ -= std::min(shared_on_log_, shared);
                       lose(records, bytes);
                     }
                     work(self, services, changed);
                     changed();
                   });
    }
  }
  if (!log_) return;
  if (log_->readable() && !pausing_ && memory_bytes_ <= limits_.memory_bytes / 2) {
    log_->read(
        self, services.partitions, kReadBytes,
        [this](const BatchWalker& walker, const RecordView& record) { came_back(walker, record); },
        [this, alive, self, &services, changed](Errc error) {
          failures_ = error == Errc::none || error == Errc::storage_failed ? 0 : failures_ + 1;
          if (failures_ > kReadTries || error == Errc::damaged || error == Errc::offset_out_of_range) {
            // What cannot be read is lost, not the session.
            const std::uint64_t gone = std::min(messages_, log_->skip_unreadable());
            lose(gone, messages_ == 0 ? 0 : bytes_ * gone / messages_);
            failures_ = 0;
          } else if (error == Errc::storage_failed) {
            pausing_ = true;
            // Its owner has it work again, unless that is leaving and only waits for it to be quiet.
            self->loop().after(kReadAgainMs, self->guard([this, alive, changed] {
              pausing_ = false;
              changed();
            }));
          }
          work(self, services, changed);
          changed();
        });
  }
  if (log_->trim_due()) log_->trim(self, services.partitions, needed());
}

template <class Self>
void DeliveryQueue::give_back(Self* self, LogServices& services) {
  if (!log_) return;
  self->send(services.partition_pool, GivePartition{log_->partition()});
  log_.reset();
}

}  // namespace braid::mqtt
