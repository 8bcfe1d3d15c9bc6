// Braid, Apache-2.0.
//
// What a partition knows of the transactions in its log: where each open one begins, since the earliest of them is the
// last stable offset, and which were aborted, since their batches stay in the log for readers to leave out. It follows
// from the batches alone (model/transaction_marker.hpp), and is kept beside the producers in footers and checkpoints.
//
//   offset   0    1    2    3         4    5
//   batch    A    B    A    A aborts  C    B commits       aborted: A from 0 to 3; open: C from 4, which is stable
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "model/transaction_marker.hpp"

namespace braid {

class TransactionIndex {
 public:
  /// Aborted transactions of a partition. From the first number on their batches are erased from the log, so that they
  /// can be forgotten; at the second no transaction begins until that is done.
  static constexpr std::size_t kManyAborted = 10'000, kMostAborted = 50'000;

  // Recovery may tell again what is known, also behind later things; each of these two then changes nothing.
  void note_batch(ProducerId producer, Offset base_offset);
  /// The transaction holds readers back until `settle` has passed the marker, since its write may still fail.
  void note_marker(ProducerId producer, Offset offset, Marker marker);
  /// What lies before `end` is in the log for good.
  void settle(Offset end);
  /// Batches and markers from `end` on are gone: their transactions have not begun, or are open again. One that was
  /// committed and settled stays so.
  void truncate(Offset end);
  /// Before `offset` the log has no aborted batches any more.
  void forget_before(Offset offset);

  /// Where the first transaction begins that readers have to wait for.
  std::optional<Offset> first_unstable() const;
  /// Where the producer's open transaction begins.
  std::optional<Offset> open_from(ProducerId producer) const;
  /// The aborted transaction that a batch belongs to.
  std::optional<AbortedTransaction> find_aborted(const BatchHeader& batch) const;
  std::size_t aborted_count() const { return aborted_.size(); }
  /// Grows when some are forgotten: batches whose read began before may be theirs.
  std::uint32_t forgettings() const { return forgettings_; }
  bool empty() const { return unstable_.empty() && aborted_.empty(); }
  std::size_t memory_bytes() const { return kEntryBytes * (unstable_.size() + aborted_.size()); }

  /// As it was when the log ended at `end`, but that a transaction which was committed since and is settled is not
  /// there: nothing is lost when it is readable early.
  struct Contents {
    std::vector<std::pair<ProducerId, Offset>> open;
    std::vector<AbortedTransaction> aborted;  ///< by producer, then by marker
  };
  Contents as_of(Offset end) const;
  /// In the place of all that is known.
  void restore(const Contents& contents);

 private:
  static constexpr std::size_t kEntryBytes = 128;
  struct Ending {
    ProducerId producer;
    Offset first, marker;
  };

  void close(std::map<ProducerId, Offset>::iterator open);

  std::map<ProducerId, Offset> open_;
  std::vector<Ending> ending_;                               ///< not settled; by marker
  std::set<Offset> unstable_;                                ///< where those two begin
  std::map<std::pair<ProducerId, Offset>, Offset> aborted_;  ///< producer and marker: first
  std::map<Offset, ProducerId> abort_markers_;               ///< the same, in the order in which they are forgotten
  std::uint32_t forgettings_ = 0;
};

}  // namespace braid
