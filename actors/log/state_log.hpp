// Braid, Apache-2.0.
//
// State that is not a log, kept in one: a table of keys and values over an internal partition. A change is a record;
// at start the owner replays the partition; when the log has grown to a multiple of what is live, all live keys are
// written again and the log before them goes. Consumer offsets, retained messages and what queues have acknowledged are
// kept this way, on one node and on many alike.
//
// A snapshot is written in slices, with changes in between:
//
//   a=1 b=1 c=1 | a=1 | b=2 | c deleted | (c is not in the table any more)
//               ^ what is before goes when the last slice is durable
//
// A slice says what the table has at the moment when it is appended, so no older value comes behind a newer one. Only
// of changes on their way that need not be true, since owners may apply them when they are durable: a slice leaves
// their keys out, and the log keeps them, from the oldest that was on its way when the snapshot began. When one fails
// its key has neither, and the snapshot is given up.
#pragma once

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/log/partition/client.hpp"
#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"
#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"
#include "persistence/journal/damaged_range.hpp"
#include "runtime/pinned.hpp"

namespace braid {

struct StateChange {
  Bytes key;
  std::optional<Bytes> value;  ///< nothing: the key goes
};

/// Batches of at most `batch_bytes`, in the order of the changes.
std::vector<Bytes> encode_state(const std::vector<StateChange>& changes, Timestamp now, std::size_t batch_bytes);

/// As much of a table as is encoded and appended in one go: a millisecond or two of work.
class StateSlice {
 public:
  static constexpr std::size_t kBytes = 128u << 10, kChanges = 1000;

  void add(StateChange change) {
    bytes_ += change.key.size() + (change.value ? change.value->size() : 0);
    changes_.push_back(std::move(change));
  }
  bool is_full() const { return bytes_ >= kBytes || changes_.size() >= portion(kChanges); }
  std::vector<StateChange>& changes() { return changes_; }

 private:
  std::vector<StateChange> changes_;
  std::size_t bytes_ = 0;
};

/// What a StateLog knows of the snapshot that it is writing.
struct StateSnapshot {
  Offset first{-1};  ///< of all that was written since it began, or was on its way then
  std::uint64_t bytes = 0;
  std::uint64_t log_bytes = 0;  ///< of the log that it replaces
  std::uint64_t first_put = 0;  ///< number of the first put that it need not wait for
  bool failed = false;          ///< a change whose key it left out

  void wrote(Offset at) { first = first.value < 0 ? at : std::min(first, at); }
};

/// Owned by one Pinned actor, in whose context all callbacks run. None runs after the log has been destroyed.
class StateLog {
 public:
  using Apply = std::function<void(const Bytes& key, const std::optional<Bytes>& value)>;
  /// What these records said is lost.
  using Lost = std::function<void(const DamagedRange&)>;
  using Done = std::function<void(Errc)>;
  /// Adds what the owner's table has now, from where the call before stopped, until the slice is full; false when that
  /// was the last of it. What is in the table from the first call to the last is added once at least.
  using Fill = std::function<bool(StateSlice&)>;
  struct Limits {
    std::uint64_t snapshot_at_least_bytes = 4u << 20;
    std::uint64_t snapshot_factor = 4;  ///< log bytes over the bytes of the last snapshot
    std::uint32_t read_bytes = 128u << 10;
  };
  /// For a state that is spread over all shards: there are hundreds of such logs, and all is read at the start. Their
  /// batches lie between each other, so they are read side by side in small steps: what the disk brings is for all.
  static Limits in_each_shard() { return {.snapshot_at_least_bytes = 64u << 10, .read_bytes = 16u << 10}; }

  /// With a `writer`, nothing is stored after that epoch.
  StateLog(PartitionClient& partitions, PartitionId partition, Limits limits, ShardEpochRef writer = {})
      : partitions_(partitions), partition_(partition), limits_(limits), writer_(std::move(writer)) {}

  /// Of changes from the next on, in the place of the topic's. Not of snapshots: the power may take one that is only
  /// written, and leave the log start behind which it is all there is.
  void set_durability(Durability durability) { durability_ = durability; }

  /// Replays the partition from its log start to its end, and passes over what is damaged. What the disk fails to
  /// read is waited for: it may be well again, and the next snapshot would make the loss final.
  void recover(PinnedBase* self, Apply apply, Lost lost, Done done);

  /// Appends the changes; `done` when they are durable. The owner applies them to its table when it likes (at once, or
  /// when they are durable); the log has them in the order of these calls.
  void put(PinnedBase* self, std::vector<StateChange> changes, Timestamp now, Done done);

  /// Whether all changes have been answered.
  bool is_idle() const { return in_flight_.empty(); }
  bool snapshot_due() const {
    return !snapshot_ && bytes_since_snapshot_ > portion(limits_.snapshot_at_least_bytes, 512) &&
           bytes_since_snapshot_ > limits_.snapshot_factor * snapshot_bytes_ && bytes_since_snapshot_ >= try_at_bytes_;
  }
  /// For a table that knows its size: deletions are small, and would not make a snapshot due.
  bool has_outgrown(std::uint64_t live_bytes) const {
    const std::uint64_t bytes = snapshot_bytes_ + bytes_since_snapshot_;
    return !snapshot_ && bytes_since_snapshot_ >= try_at_bytes_ && bytes > limits_.snapshot_at_least_bytes &&
           bytes > (limits_.snapshot_factor + 2) * live_bytes;
  }
  /// While the disk is low. A few old records keep whole files of the journal, whatever else was in them; so a small
  /// log is written anew as soon as it has doubled.
  bool snapshot_makes_room() const {
    return !snapshot_ && bytes_since_snapshot_ > snapshot_bytes_ && bytes_since_snapshot_ >= try_at_bytes_ &&
           bytes_since_snapshot_ + snapshot_bytes_ <= portion(limits_.snapshot_at_least_bytes, 512);
  }
  /// Writes everything that is in the table, slice by slice, and drops the log before it.
  void snapshot(PinnedBase* self, Fill fill);

 private:
  /// Batches of one `put`: what it says is durable as a whole, but for what is larger than any read of a client.
  static constexpr std::size_t kPutBytes = 4u << 20;
  static constexpr std::int64_t kReadAgainMs = 1000;
  /// The log grows by so much before a snapshot that failed is tried again.
  static constexpr std::uint64_t kTryAgainBytes = 1u << 20;

  struct Replay {
    Apply apply;
    Lost lost;
    Done done;
  };
  struct Put {
    std::uint64_t number;
    std::vector<StateChange> changes;
  };
  void read_on(PinnedBase* self, Offset from, std::shared_ptr<Replay> replay);
  /// Applies the records of a run of batches at or behind `next`; returns what comes behind them.
  Offset apply_records(const Bytes& batches, Offset next, const Replay& replay);

  void write_slice(PinnedBase* self, Fill fill);
  void finish_snapshot(PinnedBase* self);
  void tell_snapshot() const;
  void give_up_snapshot();
  void finish_put(std::uint64_t number, Errc error, Offset first);
  /// Without the keys that have changes on their way.
  std::vector<StateChange> settled(StateSlice& slice);

  /// Appends batch after batch, keeping their order; reports the first one's offset. All are sent at once, so that
  /// nothing of the same owner comes between them.
  void append(PinnedBase* self, std::vector<Bytes> batches, std::optional<Durability> durability,
              std::function<void(Errc, Offset)> done);

  template <class Callback>
  auto while_alive(Callback callback) const {
    return [alive = std::weak_ptr(alive_), callback = std::move(callback)](const auto&... arguments) {
      if (!alive.expired()) callback(arguments...);
    };
  }

  PartitionClient& partitions_;
  PartitionId partition_;
  Limits limits_;
  ShardEpochRef writer_;
  std::shared_ptr<const char> alive_ = std::make_shared<char>();
  std::optional<Durability> durability_;
  std::deque<Put> in_flight_;  ///< put and not yet finished, in the order of the log
  std::uint64_t next_put_ = 0;
  std::uint64_t bytes_since_snapshot_ = 0;
  std::uint64_t snapshot_bytes_ = 0;
  std::uint64_t try_at_bytes_ = 0;
  std::optional<StateSnapshot> snapshot_;  ///< under way
  Timer read_again_, finish_later_;
};

}  // namespace braid
