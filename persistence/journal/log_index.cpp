// Braid, Apache-2.0.
//
// Every change keeps: segments ascend and don't overlap; FileInfo::live counts the segments that refer to a file; a
// row's bytes and largest timestamp are those of its segments; FileInfo::live_bytes is what its segments take of it.
#include "persistence/journal/log_index.hpp"

#include <algorithm>
#include <cassert>
#include <optional>
#include <vector>

namespace braid::journal {
namespace {

std::uint32_t distance(Offset from, Offset to) {
  return static_cast<std::uint32_t>(std::min<std::int64_t>(to.value - from.value, Segment::kFar));
}

/// Else its end could not be told, and nothing be taken out of it: what compaction leaves may lie that far apart.
bool can_reach(const Segment& segment, Offset end) {
  return distance(segment.first_offset, end) != Segment::kFar;
}

Offset max_timestamp_offset(const Segment& segment) {
  if (segment.max_timestamp_distance == Segment::kFar) return segment.first_offset;
  return Offset(segment.first_offset.value + segment.max_timestamp_distance);
}

void refresh_max_timestamp(Row& row) {
  row.max_timestamp = Timestamp(-1);
  row.max_timestamp_offset = Offset(-1);
  for (const Segment& segment : row.segments)
    if (segment.max_timestamp > row.max_timestamp) {
      row.max_timestamp = segment.max_timestamp;
      row.max_timestamp_offset = max_timestamp_offset(segment);
    }
}

/// The same when only the segment `at` and its neighbours have changed. Compaction leaves thousands, and changes
/// hundreds in one turn: a look at all for each would be most of what it costs.
void refresh_max_timestamp_around(Row& row, std::size_t at) {
  const auto& segments = row.segments;
  const std::size_t begin = at == 0 ? 0 : at - 1, end = std::min(at + 2, segments.size());
  const auto changed = std::span(segments).subspan(begin, end - begin);
  const auto newest = std::ranges::max_element(changed, {}, &Segment::max_timestamp);
  const bool was_before =
      begin > 0 ? row.max_timestamp_offset < segments[begin].first_offset : row.max_timestamp.value < 0;
  const bool was_behind = end < segments.size() && row.max_timestamp_offset >= segments[end].first_offset;
  // Of equal ones the first counts.
  if (newest != changed.end() &&
      (was_before ? newest->max_timestamp > row.max_timestamp : newest->max_timestamp >= row.max_timestamp)) {
    row.max_timestamp = newest->max_timestamp;
    row.max_timestamp_offset = max_timestamp_offset(*newest);
  } else if (!was_before && !was_behind) {
    refresh_max_timestamp(row);
  }
}

/// The log's start, if it has none.
Offset end_of_stored_batches(const Row& row) {
  for (std::size_t i = row.segments.size(); i-- > 0;)
    if (!row.segments[i].is_memory()) return row.segment_end(i);
  return row.log_start;
}

/// Of one batch, or of several.
struct Weight {
  std::uint32_t bytes = 0, stored_bytes = 0;
};
Weight weight_of(const IndexEntry& batch) {
  const std::uint32_t targets = std::max<std::uint32_t>(batch.sharing.targets, 1);
  return {batch.length, batch.is_lost() ? 0 : entry_bytes(batch.sharing.prefix_bytes() + batch.length) / targets};
}
Weight weight_of(const MemoryBatch& batch) {
  return {static_cast<std::uint32_t>(batch.bytes.size()), 0};
}

/// The row and the file count a segment, or no longer.
void count_in(Store& store, Row& row, const Segment& segment) {
  row.bytes += segment.bytes;
  if (segment.is_estimated) row.may_have_estimates = true;
  if (!segment.is_memory()) store.files.find(segment.file)->live_bytes += segment.stored_bytes;
}
void count_out(Store& store, Row& row, const Segment& segment) {
  row.bytes -= segment.bytes;
  if (segment.is_memory()) return;
  FileInfo& file = *store.files.find(segment.file);
  assert(file.live_bytes >= segment.stored_bytes);
  file.live_bytes -= segment.stored_bytes;
}

void append_to(Row& row, Segment& segment, Offset base_offset, Offset end, Timestamp timestamp, const Weight& weight) {
  if (segment.end_distance == 0) segment.first_offset = base_offset;
  segment.end_distance = distance(segment.first_offset, end);
  segment.bytes += weight.bytes;
  segment.stored_bytes += weight.stored_bytes;
  row.bytes += weight.bytes;
  if (timestamp > segment.max_timestamp) {
    segment.max_timestamp = timestamp;
    segment.max_timestamp_distance = distance(segment.first_offset, base_offset);
  }
  if (timestamp > row.max_timestamp) {
    row.max_timestamp = timestamp;
    row.max_timestamp_offset = base_offset;
  }
  row.end = end;
}

Offset last_offset(const IndexEntry& batch) {
  return batch.last_offset();
}
Offset last_offset(const MemoryBatch& batch) {
  return batch.last_offset;
}

/// A segment has one batch more, behind the others.
template <class Batch>
void extend(Segment& segment, const Batch& batch) {
  if (segment.end_distance == 0) segment.first_offset = batch.base_offset;
  segment.end_distance = distance(segment.first_offset, Offset(last_offset(batch).value + 1));
  const Weight weight = weight_of(batch);
  segment.bytes += weight.bytes;
  segment.stored_bytes += weight.stored_bytes;
  if (batch.max_timestamp > segment.max_timestamp) {
    segment.max_timestamp = batch.max_timestamp;
    segment.max_timestamp_distance = distance(segment.first_offset, batch.base_offset);
  }
}

template <class List>
void summarize_list(const List& list, Segment& segment) {
  segment.bytes = segment.stored_bytes = segment.end_distance = segment.max_timestamp_distance = 0;
  segment.max_timestamp = Timestamp(-1);
  for (const auto& batch : list) extend(segment, batch);
}

/// Recomputes a segment from its list after batches were taken from either side.
template <class List>
void refresh(Store& store, Row& row, Segment& segment, const List& list) {
  count_out(store, row, segment);
  summarize_list(list, segment);
  count_in(store, row, segment);
}

/// The same after so much was taken from the front; looks at the list only when the largest timestamp was among them.
template <class List>
void refresh_front(Store& store, Row& row, Segment& segment, const List& list, const Weight& gone) {
  const Offset first = list.front().base_offset;
  const Offset maximum = max_timestamp_offset(segment);
  if (maximum < first || segment.max_timestamp_distance == Segment::kFar || segment.end_distance == Segment::kFar)
    return refresh(store, row, segment, list);
  count_out(store, row, segment);
  segment.end_distance -= distance(segment.first_offset, first);
  segment.max_timestamp_distance = distance(first, maximum);
  segment.first_offset = first;
  segment.bytes -= gone.bytes;
  segment.stored_bytes -= gone.stored_bytes;
  count_in(store, row, segment);
}

/// What lies of a sealed segment from `first` to before `end`. Its section in the footer stays as it is and readers
/// keep within these offsets, so what the part weighs is estimated, until `weigh_parts`.
Segment part_of(const Segment& segment, Offset first, Offset end) {
  Segment part = segment;
  part.is_estimated = true;
  if (segment.end_distance != Segment::kFar) {
    const double share = static_cast<double>(end.value - first.value) / segment.end_distance;
    part.bytes = static_cast<std::uint32_t>(segment.bytes * share);
    part.stored_bytes = static_cast<std::uint32_t>(segment.stored_bytes * share);
  }
  const Offset maximum = max_timestamp_offset(segment);
  const bool known = segment.max_timestamp_distance != Segment::kFar && maximum >= first && maximum < end;
  part.max_timestamp_distance = known ? distance(first, maximum) : Segment::kFar;
  part.first_offset = first;
  part.end_distance = distance(first, end);
  return part;
}
void narrow(Store& store, Row& row, Segment& segment, Offset first, Offset end) {
  count_out(store, row, segment);
  segment = part_of(segment, first, end);
  count_in(store, row, segment);
}

/// Gives back what a segment holds; the caller takes it out of the row.
void release(Store& store, Row& row, const Segment& segment) {
  count_out(store, row, segment);
  if (segment.is_memory()) return store.memory.free_list(segment.place);
  FileInfo& file = *store.files.find(segment.file);
  assert(file.live > 0);
  --file.live;
  if (!segment.is_sealed()) BatchIndex().swap(file.lists[segment.place].batches);
}

}  // namespace

void summarize(const BatchIndex& batches, Segment& segment) {
  summarize_list(batches, segment);
}

void add_batch(Store& store, Row& row, FileInfo& file, const IndexEntry& entry, bool gap_before) {
  if (entry.base_offset < row.end) truncate(store, row, entry.base_offset);
  const Offset end(entry.last_offset().value + 1);
  if (row.segments.empty() || row.segments.back().file != file.id || row.segments.back().is_sealed() ||
      file.lists[row.segments.back().place].moved || !can_reach(row.segments.back(), end)) {
    Segment segment;
    segment.file = file.id;
    segment.place = static_cast<std::uint32_t>(file.lists.size());
    file.lists.push_back({row.partition, {}, gap_before});
    ++file.live;
    row.segments.push_back(segment);
  }
  Segment& segment = row.segments.back();
  file.lists[segment.place].batches.push_back(entry);
  ++file.index_size;
  const Weight weight = weight_of(entry);
  file.live_bytes += weight.stored_bytes;
  append_to(row, segment, entry.base_offset, end, entry.max_timestamp, weight);
  row.disk_end = end;
  row.stored = true;
}

void add_memory_batch(Store& store, Row& row, MemoryBatch batch, bool stays) {
  if (batch.base_offset < row.end) truncate(store, row, batch.base_offset);
  if (row.segments.empty() || !row.segments.back().is_memory()) {
    Segment segment;
    segment.place = store.memory.make_list();
    row.segments.push_back(segment);
  }
  append_to(row, row.segments.back(), batch.base_offset, Offset(batch.last_offset.value + 1), batch.max_timestamp,
            weight_of(batch));
  store.memory.push_back(row.segments.back().place, row.partition, std::move(batch), stays);
  while (store.memory.bytes() > store.options.memory_bytes) {
    Row& victim = store.partitions[store.partitions.find(store.memory.oldest())];
    const auto segment = std::find_if(victim.segments.begin(), victim.segments.end(),
                                      [](const Segment& candidate) { return candidate.is_memory(); });
    assert(segment != victim.segments.end());
    const MemoryLog::List& list = store.memory.list(segment->place);
    if (segment == victim.segments.begin()) {
      move_start(store, victim, Offset(list.front().last_offset.value + 1));
      continue;
    }
    // Batches on disk come before it: they stay, and a gap is left.
    const Weight gone = weight_of(list.front());
    store.memory.pop_front(segment->place);
    if (!list.empty()) {
      refresh_front(store, victim, *segment, list, gone);
    } else {
      release(store, victim, *segment);
      victim.segments.erase(segment);
    }
    refresh_max_timestamp(victim);
  }
}

void add_segment(Store& store, Row& row, const Segment& segment, Offset end) {
  if (segment.first_offset < row.end) truncate(store, row, segment.first_offset);
  row.segments.push_back(segment);
  count_in(store, row, segment);
  if (segment.max_timestamp > row.max_timestamp) {
    row.max_timestamp = segment.max_timestamp;
    row.max_timestamp_offset = max_timestamp_offset(segment);
  }
  if (!segment.is_memory()) {
    ++store.files.find(segment.file)->live;
    row.disk_end = end;
    row.stored = true;
  }
  row.end = end;
}

void truncate(Store& store, Row& row, Offset end) {
  if (end > row.end) return;
  bool changed = false;
  while (!row.segments.empty()) {
    const std::size_t last = row.segments.size() - 1;
    Segment& segment = row.segments.back();
    if (row.segment_end(last) <= end) break;
    changed = true;
    if (segment.first_offset >= end) {
      release(store, row, segment);
      row.segments.pop_back();
      continue;
    }
    if (segment.is_sealed()) {
      narrow(store, row, segment, segment.first_offset, end);
      break;
    }
    bool empty;
    if (segment.is_memory()) {
      const MemoryLog::List& list = store.memory.list(segment.place);
      while (!list.empty() && list.back().last_offset >= end) store.memory.pop_back(segment.place);
      empty = list.empty();
      if (!empty) refresh(store, row, segment, list);
    } else {
      BatchIndex& list = batches_of(store, segment);
      // A batch that was merged since its damage was noted begins before the cut, and all of it is missing now.
      for (; !list.empty() && list.back().last_offset() >= end; list.pop_back())
        row.disk_end = std::min(row.disk_end, list.back().base_offset);
      empty = list.empty();
      if (!empty) refresh(store, row, segment, list);
    }
    if (!empty) break;
    release(store, row, segment);
    row.segments.pop_back();
  }
  row.end = end;
  row.disk_end = std::min(row.disk_end, end);
  // What lay before the batches that went may have been in memory only. A gap that compaction has left does count.
  if (!row.erased) row.disk_end = std::min(row.disk_end, end_of_stored_batches(row));
  if (changed) refresh_max_timestamp(row);
}

void move_start(Store& store, Row& row, Offset log_start) {
  // Once more when it is there already: a footer that is read over a checkpoint cuts the log at a truncation again, and
  // has nothing of what came between that and the start.
  if (log_start < row.log_start) return;
  row.log_start = log_start;
  row.end = std::max(row.end, log_start);
  std::size_t dead = 0;
  while (dead < row.segments.size() && row.segment_end(dead) <= log_start) release(store, row, row.segments[dead++]);
  row.segments.erase(row.segments.begin(), row.segments.begin() + static_cast<std::ptrdiff_t>(dead));
  bool changed = dead > 0;
  if (!row.segments.empty() && row.segments.front().first_offset < log_start) {
    Segment& segment = row.segments.front();
    if (segment.is_sealed()) {
      narrow(store, row, segment, log_start, row.segment_end(0));
    } else if (segment.is_memory()) {
      const MemoryLog::List& list = store.memory.list(segment.place);
      Weight gone;
      while (list.front().last_offset < log_start) {
        gone.bytes += weight_of(list.front()).bytes;
        store.memory.pop_front(segment.place);
        changed = true;
      }
      if (changed) refresh_front(store, row, segment, list, gone);
    } else {
      BatchIndex& list = batches_of(store, segment);
      const std::size_t count = find_batch(list, log_start);
      if (count > 0) {
        const auto behind = list.begin() + static_cast<std::ptrdiff_t>(count);
        Weight gone;
        for (auto batch = list.begin(); batch != behind; ++batch) {
          gone.bytes += weight_of(*batch).bytes;
          gone.stored_bytes += weight_of(*batch).stored_bytes;
        }
        list.erase(list.begin(), behind);
        refresh_front(store, row, segment, list, gone);
        changed = true;
      }
    }
  }
  if (changed) refresh_max_timestamp(row);
}

namespace {

/// A segment without the batches that reach into `first` to before `behind`: what lies before them, what lies behind.
std::vector<Segment> cut_out(Store& store, Row& row, std::size_t number, Offset first, Offset behind) {
  const Segment segment = row.segments[number];
  const Offset end = row.segment_end(number);
  std::vector<Segment> rest;
  if (segment.is_sealed()) {
    if (segment.first_offset < first) rest.push_back(part_of(segment, segment.first_offset, first));
    if (behind < end) rest.push_back(part_of(segment, behind, end));
    release(store, row, segment);
  } else {
    auto& lists = store.files.find(segment.file)->lists;
    const IndexList list = std::move(lists[segment.place]);
    release(store, row, segment);
    const auto add = [&](BatchIndex batches, bool gap_before) {
      if (batches.empty()) return;
      rest.push_back(segment);
      rest.back().place = static_cast<std::uint32_t>(lists.size());
      summarize(batches, rest.back());
      lists.push_back({row.partition, std::move(batches), gap_before, list.moved});
    };
    const auto dead = list.batches.begin() + static_cast<std::ptrdiff_t>(find_batch(list.batches, first));
    const auto left = std::find_if(dead, list.batches.end(),
                                   [behind](const IndexEntry& batch) { return batch.base_offset >= behind; });
    add({list.batches.begin(), dead}, list.gap_before);
    add({left, list.batches.end()}, false);
  }
  for (const Segment& part : rest) {
    ++store.files.find(part.file)->live;
    count_in(store, row, part);
  }
  return rest;
}

/// Takes everything from `first` to before `behind` out of the index. Returns where in the row it was, or nothing when
/// that cannot be done.
std::optional<std::size_t> take_out(Store& store, Row& row, Offset first, Offset behind) {
  std::size_t begin = row.segment_at(first);
  std::size_t end = begin;
  for (; end < row.segments.size() && row.segments[end].first_offset < behind; ++end)
    if (row.segments[end].is_memory() || row.segments[end].end_distance == Segment::kFar) return std::nullopt;
  std::vector<Segment> rest;
  for (std::size_t i = begin; i < end; ++i)
    for (const Segment& part : cut_out(store, row, i, first, behind)) rest.push_back(part);
  const auto at = row.segments.begin() + static_cast<std::ptrdiff_t>(begin);
  row.segments.insert(row.segments.erase(at, at + static_cast<std::ptrdiff_t>(end - begin)), rest.begin(), rest.end());
  if (!rest.empty() && rest.front().first_offset < first) ++begin;
  return begin;
}

}  // namespace

bool move_batches(Store& store, Row& row, FileInfo& file, std::span<const IndexEntry> batches,
                  std::uint32_t arrived_s) {
  const Offset first = batches.front().base_offset, behind(batches.back().last_offset().value + 1);
  const auto at = take_out(store, row, first, behind);
  if (!at) return false;
  // Runs that follow each other make one segment.
  Segment* before = *at == 0 ? nullptr : &row.segments[*at - 1];
  if (!before || before->file != file.id || before->is_sealed() || !file.lists[before->place].moved ||
      !can_reach(*before, behind)) {
    Segment segment;
    segment.file = file.id;
    segment.place = static_cast<std::uint32_t>(file.lists.size());
    file.lists.push_back({row.partition, {}, false, true});
    ++file.live;
    before = &*row.segments.insert(row.segments.begin() + static_cast<std::ptrdiff_t>(*at), segment);
  }
  BatchIndex& list = file.lists[before->place].batches;
  list.insert(list.end(), batches.begin(), batches.end());
  file.index_size += static_cast<std::uint32_t>(batches.size());
  // Not from the whole list: a state log moves a million small batches, one by one.
  count_out(store, row, *before);
  for (const IndexEntry& batch : batches) extend(*before, batch);
  count_in(store, row, *before);
  before->arrived_s = std::max(before->arrived_s, arrived_s);
  refresh_max_timestamp_around(row, *at);
  return true;
}

bool move_segment(Store& store, Row& row, const Segment& segment, Offset end) {
  const auto at = take_out(store, row, segment.first_offset, end);
  if (!at) return false;
  row.segments.insert(row.segments.begin() + static_cast<std::ptrdiff_t>(*at), segment);
  ++store.files.find(segment.file)->live;
  count_in(store, row, segment);
  refresh_max_timestamp_around(row, *at);
  return true;
}

bool erase_range(Store& store, Row& row, Offset first, Offset behind) {
  const auto at = take_out(store, row, first, behind);
  if (!at) return false;
  row.erased = true;
  refresh_max_timestamp_around(row, *at);
  return true;
}

void weigh_parts(Store& store, Row& row, std::uint32_t file, std::uint32_t place, const BatchIndex& section) {
  for (std::size_t i = 0; i < row.segments.size(); ++i) {
    Segment& part = row.segments[i];
    if (!part.is_estimated || part.file != file || part.place != place) continue;
    const Offset end = row.segment_end(i);
    count_out(store, row, part);
    part.is_estimated = false;
    part.bytes = part.stored_bytes = 0;
    for (std::size_t at = find_batch(section, part.first_offset);
         at < section.size() && section[at].last_offset() < end; ++at) {
      const Weight weight = weight_of(section[at]);
      part.bytes += weight.bytes;
      part.stored_bytes += weight.stored_bytes;
    }
    count_in(store, row, part);
  }
}

void drop_partition(Store& store, std::uint32_t row_number) {
  Row& row = store.partitions[row_number];
  for (const Segment& segment : row.segments) release(store, row, segment);
  store.partitions.erase(row_number);
}

void cut_log(Store& store, FileInfo& file, ShardId shard, const LogCut& cut) {
  const bool drops = cut.end.value < 0;
  file.controls.push_back(
      {cut.partition, shard, drops ? EntryKind::drop : EntryKind::truncate, std::max(cut.end, Offset(0))});
  ++file.index_size;
  ++store.cuts;
  store.damages.forget(cut);
  const std::uint32_t number = store.partitions.find(cut.partition);
  if (number == PartitionTable::kNone) return;
  if (drops) return drop_partition(store, number);
  Row& row = store.partitions[number];
  truncate(store, row, cut.end);
  if (row.producers) row.producers->truncate(cut.end);
}

}  // namespace braid::journal
