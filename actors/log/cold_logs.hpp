// Braid, Apache-2.0.
//
// What object stores have of a loop's partitions, as those partitions ask for it; actors/tier/ answers. The journal
// knows nothing of it: to the journal a tiered log is one whose start moves early, the *local* start.
//
//   start            local start       tiered end      high watermark
//     |---- store only ----|------ both ------|---- disks only ----|
//
// With `storage=object` batches go to the store first, and the journal gets references to them (partition_staged.cpp).
//
// On the loop's thread only. A callback may run inside the call that took it.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "actors/log/tier_figures.hpp"
#include "model/transaction_marker.hpp"
#include "persistence/journal/journal.hpp"

namespace braid {

struct ColdBatches {
  Errc error = Errc::none;  ///< storage_failed, after a pause: what a store cannot give is never passed over
  Bytes batches = {};
  std::vector<AbortedTransaction> aborted = {};  ///< that they belong to; by producer, then by marker
  std::optional<Offset> go_on_from = {};         ///< in their place: the log has nothing before it
};

/// A partition with batches that wait for a store. They go in rounds, each one object for many partitions.
struct AheadWriter {
  /// What a batch takes of a round's room: their number is limited, too.
  static std::size_t room_for(const Bytes& batch) { return std::max<std::size_t>(batch.size(), 8u << 10); }

  std::int64_t since_ms = 0;  ///< of the oldest
  std::size_t room = 0;       ///< for all of them
  /// Adds some, stamped with the offsets that they are to get, until they take that room.
  std::function<void(std::size_t room, std::vector<Bytes>& to)> take;
  /// Ends the round, with or without `take`: what the log is to have for each, or nothing if the store has not got
  /// them.
  std::function<void(std::span<const Bytes> entries)> ended;
};

class ColdLogs {
 public:
  /// Whether this node leads the shard and has read its manifest. Otherwise it does not know where the logs begin.
  virtual bool is_loaded(ShardId) const = 0;

  /// It is tiered, or still has objects. Then nobody else moves its local start, or compacts it.
  virtual bool has(PartitionId) const = 0;
  virtual Offset log_start(PartitionId, Offset local_start) const = 0;
  /// Behind its last object; nothing when it has none.
  virtual std::optional<Offset> tiered_end(PartitionId) const = 0;
  virtual Timestamp max_timestamp(PartitionId) const = 0;

  /// The journal may have references in the place of its batches, so that nobody else can read it.
  virtual bool has_references(PartitionId) const = 0;
  /// From before the local start, or from anywhere if it has references.
  virtual void read(const ReadRequest& request, std::function<void(ColdBatches)> done) = 0;
  /// As Journal::batch_for_timestamp, among the objects that begin before the local start.
  virtual void batch_for_timestamp(PartitionId, Offset from, Timestamp at,
                                   std::function<void(Errc, std::optional<Offset>)> done) = 0;
  /// Of a partition that it has. `done` when that is durable, or has failed.
  virtual void delete_before(PartitionId, Offset, AppendDone done) = 0;

  /// So many bytes more of a tiered topic are committed.
  virtual void note_appended(PartitionId, std::size_t bytes) = 0;
  /// For the next round, in the place of what the partition has said before. Not while it is in one.
  virtual void write_ahead(PartitionId, AheadWriter writer) = 0;

  /// Of the whole node.
  virtual TierFigures figures() const = 0;

 protected:
  ~ColdLogs() = default;
};

}  // namespace braid
