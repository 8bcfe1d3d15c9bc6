// Braid, Apache-2.0.
#include "persistence/journal/damage_list.hpp"

namespace braid::journal {
namespace {

bool is_left(const PartitionTable& partitions, const DamagedRange& range) {
  const std::uint32_t number = partitions.find(range.partition);
  return number != PartitionTable::kNone && range.last >= partitions[number].log_start &&
         range.first < partitions[number].end;
}

}  // namespace

void DamageList::add(const PartitionTable& partitions, const DamagedRange& range) {
  constexpr std::size_t most = Journal::max_damaged_ranges;
  if (ranges_.contains(range)) return;
  if (ranges_.size() < most || left(partitions, most).size() < most) ranges_.insert(range);
}

void DamageList::forget(const LogCut& cut) {
  forget_within({cut.partition, cut.end, Offset(INT64_MAX)});
}

void DamageList::forget_within(const DamagedRange& patched) {
  auto at = ranges_.lower_bound({patched.partition, patched.first, Offset(INT64_MIN)});
  while (at != ranges_.end() && at->partition == patched.partition && at->first <= patched.last)
    at = at->last <= patched.last ? ranges_.erase(at) : std::next(at);
}

std::vector<DamagedRange> DamageList::left(const PartitionTable& partitions, std::size_t most) const {
  const bool is_full = ranges_.size() >= Journal::max_damaged_ranges;
  std::vector<DamagedRange> left;
  for (auto next = ranges_.begin(); next != ranges_.end() && left.size() < most;) {
    const auto at = next++;
    if (is_left(partitions, *at))
      left.push_back(*at);
    else if (is_full)
      ranges_.erase(at);
  }
  return left;
}

}  // namespace braid::journal
