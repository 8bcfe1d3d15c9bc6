// Braid, Apache-2.0.
#include "persistence/journal/damage_list.hpp"

#include <algorithm>

namespace braid::journal {
namespace {

bool is_left(const PartitionTable& partitions, const DamagedRange& range) {
  const std::uint32_t number = partitions.find(range.partition);
  return number != PartitionTable::kNone && range.last >= partitions[number].log_start &&
         range.first < partitions[number].end;
}

}  // namespace

void DamageList::add(const PartitionTable& partitions, const DamagedRange& range) {
  if (std::find(ranges_.begin(), ranges_.end(), range) != ranges_.end()) return;
  if (ranges_.size() == Journal::max_damaged_ranges)
    std::erase_if(ranges_, [&](const DamagedRange& old) { return !is_left(partitions, old); });
  if (ranges_.size() < Journal::max_damaged_ranges) ranges_.push_back(range);
}

void DamageList::forget(const LogCut& cut) {
  std::erase_if(ranges_, [&](const DamagedRange& it) { return it.partition == cut.partition && it.first >= cut.end; });
}

void DamageList::forget_within(const DamagedRange& patched) {
  std::erase_if(ranges_, [&](const DamagedRange& it) {
    return it.partition == patched.partition && it.first >= patched.first && it.last <= patched.last;
  });
}

std::vector<DamagedRange> DamageList::left(const PartitionTable& partitions) const {
  std::vector<DamagedRange> left;
  std::copy_if(ranges_.begin(), ranges_.end(), std::back_inserter(left),
               [&](const DamagedRange& range) { return is_left(partitions, range); });
  return left;
}

}  // namespace braid::journal
