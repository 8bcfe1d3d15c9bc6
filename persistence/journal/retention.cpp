// Braid, Apache-2.0.
#include "persistence/journal/retention.hpp"

#include <algorithm>
#include <cassert>

#include "persistence/journal/log_index.hpp"
#include "persistence/journal/weigher.hpp"

namespace braid::journal {
namespace {

/// Calls visit(end, certain bytes, newest) for the pieces that retention can drop, oldest first, while it returns true:
/// single batches where the index is in memory, a file's share otherwise. What is newest in a piece has the later of
/// its own time and its arrival: devices that were away and imports bring old records, which are to be read first.
template <class Visit>
void walk(const Store& store, const Row& row, Visit visit) {
  for (std::size_t i = 0; i < row.segments.size(); ++i) {
    const Segment& segment = row.segments[i];
    if (segment.is_sealed()) {
      // Of files from before times of arrival were written, only when they were changed last is known.
      const Timestamp arrived =
          segment.arrived_s != 0 ? from_seconds(segment.arrived_s) : store.files.find(segment.file)->arrivals.latest();
      const std::uint32_t bytes = segment.is_estimated ? 0 : segment.bytes;
      if (!visit(row.segment_end(i), bytes, std::max(segment.max_timestamp, arrived))) return;
    } else if (segment.is_memory()) {
      for (const MemoryBatch& batch : store.memory.list(segment.place))
        if (!visit(Offset(batch.last_offset.value + 1), batch.bytes.size(),
                   std::max(batch.max_timestamp, batch.arrived)))
          return;
    } else {
      const FileInfo& file = *store.files.find(segment.file);
      const IndexList& list = file.lists[segment.place];
      for (const IndexEntry& entry : list.batches) {
        const Timestamp arrived = list.moved ? from_seconds(segment.arrived_s) : file.arrivals.at(entry.position);
        if (!visit(Offset(entry.last_offset().value + 1), entry.length, std::max(entry.max_timestamp, arrived))) return;
      }
    }
  }
}

}  // namespace

Timestamp arrival_time(const Store& store, const Row& row, const BatchPlace& batch) {
  const std::size_t number = row.segment_at(batch.last_offset);
  if (number == row.segments.size() || row.segments[number].is_memory()) return Timestamp(-1);
  const Segment& segment = row.segments[number];
  const FileInfo& file = *store.files.find(segment.file);
  if (segment.is_sealed()) return segment.arrived_s != 0 ? from_seconds(segment.arrived_s) : file.arrivals.latest();
  if (file.lists[segment.place].moved) return from_seconds(segment.arrived_s);
  return batch.place == 0 ? file.arrivals.latest() : file.arrivals.at(static_cast<std::uint32_t>(batch.place));
}

Offset retention_start(const Store& store, const Row& row, Timestamp now, std::int64_t retention_ms,
                       std::int64_t retention_bytes) {
  Offset start = row.log_start;
  if (retention_ms >= 0 && row.segments.size() > 0)
    walk(store, row, [&](Offset end, std::uint64_t, Timestamp newest) {
      // What has neither does not age.
      if (newest.value < 0 || newest.value >= now.value - retention_ms) return false;
      start = std::max(start, end);
      return true;
    });
  if (retention_bytes >= 0) {
    std::uint64_t left = certain_bytes(row);
    walk(store, row, [&](Offset end, std::uint64_t bytes, Timestamp) {
      if (end >= row.end || left < bytes || left - bytes < static_cast<std::uint64_t>(retention_bytes)) return false;
      left -= bytes;
      start = std::max(start, end);
      return true;
    });
  }
  return start;
}

bool remove_dead_files(Store& store, const Sealer& sealer, const Rewriter& rewriter) {
  bool more = false;
  std::vector<std::uint32_t> removed;
  for (auto& [id, file] : store.files.all()) {
    if (!file.is_dead()) continue;
    if (file.forgotten && !sealer.is_sealing(id) && !rewriter.is_emptying(id))
      removed.push_back(id);
    else
      more = true;
  }
  for (const std::uint32_t id : removed) {
    assert(store.shards.has_passed(id));
    // Open until its name is gone, so that it is the close that frees its blocks, and those take turns.
    const FileInfo& file = *store.files.find(id);
    store.disk.remove_later(file.path, [open = file.handle](Outcome<IoError>) {});
    store.files.erase(id);
  }
  return more;
}

}  // namespace braid::journal
