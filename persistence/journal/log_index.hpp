// Braid, Apache-2.0.
//
// What happens to a partition's log, as changes of the tables: a batch comes, a suffix is replaced or rolled back, the
// start moves, the partition goes. The running journal and recovery share these, so that both agree on what a sequence
// of entries means.
#pragma once

#include <span>

#include "persistence/journal/store.hpp"

namespace braid::journal {

/// Puts a batch at the end of the log; what lies at or behind its base offset is replaced. A lost batch (length 0)
/// holds a place whose content recovery could not find.
void add_batch(Store&, Row&, FileInfo&, const IndexEntry&, bool gap_before);
/// `stays`: not among what goes past JournalOptions::memory_bytes.
void add_memory_batch(Store&, Row&, MemoryBatch, bool stays);
/// What a segment says of its batches, of which there is at least one: where they begin and end, bytes, timestamp.
void summarize(const BatchIndex&, Segment&);
/// A sealed file's part of the log, as its footer or a checkpoint describes it.
void add_segment(Store&, Row&, const Segment&, Offset end);
/// Removes every batch that reaches to `end` or behind it. Leaves log_start alone.
void truncate(Store&, Row&, Offset end);
/// Batches that are in the log lie in this file now, or other bytes for the same offsets. What the index has from the
/// first of them to the last is replaced; `stands_for` may reach further on both sides. They follow each other. False
/// when part of that is only in memory: nothing has changed then.
bool move_batches(Store&, Row&, FileInfo&, std::span<const IndexEntry> batches, std::uint32_t arrived_s);
/// The same for what a sealed file has, as its footer says.
bool move_segment(Store&, Row&, const Segment&, Offset end);
/// From `first` to before `behind` there are no records any more. Start and end of the log stay.
bool erase_range(Store&, Row&, Offset first, Offset behind);
/// Moves the log start forward; batches wholly before it go.
void move_start(Store&, Row&, Offset log_start);
/// What the log has left of the section at this place gets its exact sizes.
void weigh_parts(Store&, Row&, std::uint32_t file, std::uint32_t place, const BatchIndex& section);
void drop_partition(Store&, std::uint32_t row);
/// Raft takes entries back, by one in this file: with their producers' states, and with a word for the footer.
void cut_log(Store&, FileInfo&, ShardId, const LogCut&);

/// The batches of a segment that is not sealed and not in memory.
inline BatchIndex& batches_of(Store& store, const Segment& segment) {
  return store.files.find(segment.file)->lists[segment.place].batches;
}

}  // namespace braid::journal
