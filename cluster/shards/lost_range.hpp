// Braid, Apache-2.0.
//
// What a copy has in the place of batches that its leader cannot read: markers, for the transactions that have ended
// there. Without its own a transaction would stay open, and end as its producer's next one does.
//
// The leader's index has aborted and open transactions, and nothing of committed ones. So one that is open in the copy
// and that the leader does not name was committed, here or further on; a marker that comes too early does no harm. But
// each takes an offset. Where those are too few, the follower looks ahead for who has a marker of their own.
//
// A transaction that the follower had before the offer may also have been aborted, erased and forgotten by the leader.
// So it first fetches the batch with which that one began: while the leader has it, it has forgotten nothing.
#pragma once

#include <map>
#include <optional>

#include "cluster/wire/parcel.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::cluster {

/// The leader's side. Of the transactions that reach into `lost`: abort markers that lay there, made anew, and a batch
/// without records for each that goes on behind it. Last comes one of no producer, which an older leader does not send.
std::vector<CopiedBatch> name_uncommitted(Journal& journal, const LogRange& lost);

class LostRange {
 public:
  /// The journal's log ends where `lost` begins. It has its batches from `fetched_from` on from this leader.
  LostRange(Journal& journal, const LogRange& lost, Offset fetched_from, const std::vector<CopiedBatch>& named);

  Offset end() const { return lost_.end; }
  /// What has to be looked at before the markers are known.
  std::optional<LogRange> wanted(Offset log_end) const;
  /// False if the leader's log was compacted where the follower has it.
  [[nodiscard]] bool look_at(const CopyPiece& piece);
  std::map<Offset, Bytes> take_markers();

 private:
  std::int64_t room() const { return lost_.end.value - lost_.start.value - std::ssize(markers_); }
  /// At the first offset that is free, if there is one.
  void place_commit(ProducerIdentity producer);

  LogRange lost_;
  Offset looked_to_, free_from_;
  std::map<Offset, Bytes> markers_;
  std::map<ProducerId, ProducerIdentity> commits_;  ///< that have no place yet
  std::map<Offset, ProducerId> doubted_;            ///< those of them that began before the offer, by where
};

}  // namespace braid::cluster
