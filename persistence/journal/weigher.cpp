// Braid, Apache-2.0.
#include "persistence/journal/weigher.hpp"

#include <algorithm>

#include "persistence/journal/log_index.hpp"
#include "persistence/journal/reader.hpp"

namespace braid::journal {
namespace {

const Segment* find_estimated(Row& row) {
  const auto found = std::find_if(row.segments.begin(), row.segments.end(),
                                  [](const Segment& segment) { return segment.is_estimated; });
  row.may_have_estimates = found != row.segments.end();
  return row.may_have_estimates ? &*found : nullptr;
}

}  // namespace

std::uint64_t certain_bytes(const Row& row) {
  std::uint64_t bytes = row.bytes;
  if (!row.may_have_estimates) return bytes;
  for (const Segment& segment : row.segments)
    if (segment.is_estimated) bytes -= segment.bytes;
  return bytes;
}

void Weigher::add(const Row& row) {
  if (!row.may_have_estimates) return;
  if (waiting_.empty()) go_on();
  waiting_.insert(row.partition);
}

void Weigher::go_on() {
  store_.disk.in_next_turn(while_alive(store_, [this] { next_section(); }));
}

void Weigher::next_section() {
  const PartitionId partition = *waiting_.begin();
  const std::uint32_t number = store_.partitions.find(partition);
  const Segment* segment = number == PartitionTable::kNone ? nullptr : find_estimated(store_.partitions[number]);
  if (!segment) {
    waiting_.erase(partition);
    if (!waiting_.empty()) go_on();
    return;
  }
  const auto weigh = [this, partition, file = segment->file, place = segment->place](
                         Errc, const SectionCache::Section& section) {
    // What cannot be read counts for nothing: a bad sector is not asked again and again, and the log keeps more.
    const BatchIndex nothing;
    if (const std::uint32_t row = store_.partitions.find(partition); row != PartitionTable::kNone)
      weigh_parts(store_, store_.partitions[row], file, place, section ? *section : nothing);
    go_on();
  };
  if (const auto cached = store_.sections.find(segment->file, segment->place)) return weigh(Errc::none, cached);
  load_section(store_, *segment, weigh);
}

}  // namespace braid::journal
