// Braid, Apache-2.0.
//
// One compaction of one log, without the log: batches go in, and what should stand in their place comes out. A run has
// two parts. First it reads what came since the last run and notes where the newest record of each key is, as far as
// its memory goes; then it reads the log from its start to that point, and says what is left of each batch.
//
//   Run run(options);
//   while (run.gather(batches from dirty_from, then from run.read_to())) {}
//   do rewrite(run.clean(batches from the log's start, then from run.read_to())); while (run.read_to() < run.end());
//   // once all of that is in force, the next run begins with dirty_from = run.end()
//
// It may stop anywhere and be done again: of each key the newest record stays, and so does each tombstone for which
// something older may still be there.
//
// Batches of aborted transactions supersede nothing, and go. A marker goes in a run that finds no batch of its
// transaction any more: one that is erased with them might be gone while they are not.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <unordered_set>
#include <vector>

#include "model/transaction_marker.hpp"
#include "persistence/compaction/batch_filter.hpp"
#include "persistence/compaction/batch_merge.hpp"
#include "persistence/compaction/key_offsets.hpp"

namespace braid::compaction {

struct RunOptions {
  HashSeed seed;
  Offset dirty_from;   ///< where the last complete run ended
  Offset tried_to{0};  ///< how far runs went that failed
  Offset limit;        ///< nothing at or behind it is touched
  Offset last{-1};     ///< see FilterRules
  std::size_t map_bytes = 0;
  Timestamp now{0};
  std::int64_t tombstones_stay_ms = 0;     ///< delete.retention.ms
  std::optional<Timestamp> youngest = {};  ///< younger records, and all behind them, wait (min.compaction.lag.ms)
  std::size_t max_inflated_bytes = 100u << 20;
  MergeLimits merge = {};
  /// Those that begin before `limit`, where no transaction is open; by producer, then by marker.
  std::vector<AbortedTransaction> aborted = {};
  /// Where each producer's newest batch ends, ascending. Its header stays when its records go: a replica that copies
  /// the log has nothing else to tell the producer's next sequence by.
  std::vector<Offset> newest_of_producers = {};
  /// False: there is nothing to gather, and from `dirty_from` on nothing goes but what was aborted.
  bool by_key = true;
};

class Run {
 public:
  explicit Run(const RunOptions& options);

  /// The next batches from `dirty_from` on; none where the log ends. False when nothing further is to be read: end() is
  /// known.
  bool gather(std::span<const Bytes> batches);
  /// Behind the last batch that was looked at.
  Offset read_to() const { return read_to_; }
  /// The first offset that is not compacted by this run.
  Offset end() const { return end_; }
  /// The time of the record that ended the first part because it was too young.
  std::optional<Timestamp> too_young() const { return too_young_; }

  /// The next batches from the log's start on; those at or behind end() are left alone. Yields what changes, in order.
  std::vector<LogPiece> clean(std::span<const Bytes> batches);
  /// The journal could not read what begins here, now. It may be readable again one day.
  void passed_over(Offset from);

  struct Statistics {
    std::uint64_t records = 0, removed = 0, without_key = 0, unreadable_batches = 0;
    std::uint64_t bytes_before = 0, bytes_after = 0;
  };
  const Statistics& statistics() const { return statistics_; }
  std::size_t keys() const { return keys_.size(); }
  std::size_t map_bytes() const { return keys_.bytes(); }

 private:
  bool gather_batch(const Bytes& batch, const BatchHeader& header);
  FilteredBatch filter(const Bytes& batch, const BatchHeader& header);

  RunOptions options_;
  KeyOffsets keys_;
  Offset end_, read_to_;
  std::optional<Timestamp> too_young_;
  FilterRules rules_;
  std::unordered_set<ProducerId> with_batches_;  ///< since their last marker
  Statistics statistics_;
};

}  // namespace braid::compaction
