// Braid, Apache-2.0.
//
// What only backups and restores ask of a journal that `Journal::open` has returned.
#pragma once

#include "persistence/journal/journal.hpp"

namespace braid::journal {

/// The journal starts no write until `resume_writes` has been called as often. It still takes entries and serves reads,
/// so to its users the disk is merely slow.
void pause_writes(Journal& journal);
void resume_writes(Journal& journal);

/// Returns the time from which retention counts the age of this batch, or -1 if that is unknown.
Timestamp arrival_time(const Journal& journal, PartitionId partition, const BatchPlace& batch);

}  // namespace braid::journal
