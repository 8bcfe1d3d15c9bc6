// Braid, Apache-2.0.
//
// What object stores have of a loop's partitions, as those partitions ask for it; actors/tier/ answers. The journal
// knows nothing of it: to the journal a tiered log is one whose start moves early, the *local* start.
//
//   start            local start       tiered end      high watermark
//     |---- store only ----|------ both ------|---- disks only ----|
//
// On the loop's thread only. A callback may run inside the call that took it.
#pragma once

#include <functional>
#include <optional>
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

class ColdLogs {
 public:
  /// Until the manifests are read nobody knows where a log begins, and nothing below may be asked.
  virtual bool is_loaded() const = 0;
  virtual void when_loaded(std::function<void()> then) = 0;

  /// It is tiered, or still has objects. Then nobody else moves its local start, or compacts it.
  virtual bool has(PartitionId) const = 0;
  virtual Offset log_start(PartitionId, Offset local_start) const = 0;
  /// Behind its last object; nothing when it has none.
  virtual std::optional<Offset> tiered_end(PartitionId) const = 0;
  virtual Timestamp max_timestamp(PartitionId) const = 0;

  /// From before the local start.
  virtual void read(const ReadRequest& request, std::function<void(ColdBatches)> done) = 0;
  /// As Journal::batch_for_timestamp, among the objects that begin before the local start.
  virtual void batch_for_timestamp(PartitionId, Offset from, Timestamp at,
                                   std::function<void(Errc, std::optional<Offset>)> done) = 0;
  /// Of a partition that it has.
  virtual void delete_before(PartitionId, Offset, std::function<void()> done) = 0;

  /// So many bytes more of a tiered topic are committed.
  virtual void note_appended(PartitionId, std::size_t bytes) = 0;
  /// Errc::none when the store has all that is committed before `end`; unknown_outcome after `tier.timeout`.
  virtual void when_stored(PartitionId, Offset end, AppendDone done) = 0;

  /// Of the whole node.
  virtual TierFigures figures() const = 0;

 protected:
  ~ColdLogs() = default;
};

}  // namespace braid
