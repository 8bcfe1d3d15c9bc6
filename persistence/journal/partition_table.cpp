// Braid, Apache-2.0.
//
// Linear probing; a removal shifts what follows back, so that there are no tombstones.
#include "persistence/journal/partition_table.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "persistence/queue/types.hpp"

namespace braid::journal {
namespace {

std::uint64_t mix(std::uint64_t value) {  // MurmurHash3's finaliser: ids are sequential
  value ^= value >> 33;
  value *= 0xff51afd7ed558ccdull;
  value ^= value >> 33;
  value *= 0xc4ceb9fe1a85ec53ull;
  return value ^ (value >> 33);
}

}  // namespace

std::uint32_t PartitionTable::find(PartitionId partition) const {
  const std::uint64_t hash = mix(partition.value);
  const Slots& slots = slots_[hash >> kPartBits];
  if (slots.empty()) return kNone;
  const std::size_t mask = slots.size() - 1;
  for (std::size_t slot = hash & mask; slots[slot] != 0; slot = (slot + 1) & mask)
    if (rows_[slots[slot] - 1].partition == partition) return slots[slot] - 1;
  return kNone;
}

std::uint32_t PartitionTable::find_or_insert(PartitionId partition, ShardId shard) {
  if (const std::uint32_t row = find(partition); row != kNone) return row;
  std::uint32_t row;
  if (free_.empty()) {
    row = static_cast<std::uint32_t>(rows_.size());
    assert(row < 1u << kRowBits);
    rows_.emplace_back();
  } else {
    row = free_.back();
    free_.pop_back();
  }
  rows_[row].partition = partition;
  // One entry may be for queues of several shards.
  rows_[row].shard = is_queue_partition(partition) ? shard_of(queue_of(partition)) : shard;
  rows_[row].used = true;
  const auto [first, is_alone] = first_of_shard_.try_emplace(rows_[row].shard, row);
  if (!is_alone) link(rows_[first->second].previous_of_shard, row);
  link(row, first->second);
  const std::uint64_t part = mix(partition.value) >> kPartBits;
  // Between a half and three quarters full: the parts fill alike, and would all grow in the same turn.
  if (++used_slots_[part] * 4ull * kParts > slots_[part].size() * (2 * kParts + part)) grow(slots_[part]);
  insert(slots_[part], row);
  ++count_;
  return row;
}

void PartitionTable::erase(std::uint32_t row) {
  assert(rows_[row].used);
  const std::uint64_t hash = mix(rows_[row].partition.value);
  Slots& slots = slots_[hash >> kPartBits];
  const std::size_t mask = slots.size() - 1;
  std::size_t hole = hash & mask;
  while (slots[hole] != row + 1) hole = (hole + 1) & mask;
  for (std::size_t next = (hole + 1) & mask; slots[next] != 0; next = (next + 1) & mask) {
    // An entry may fill the hole unless its home lies behind the hole, cyclically.
    const std::size_t wanted = mix(rows_[slots[next] - 1].partition.value) & mask;
    if (((next - wanted) & mask) >= ((next - hole) & mask)) {
      slots[hole] = slots[next];
      hole = next;
    }
  }
  slots[hole] = 0;
  --used_slots_[hash >> kPartBits];
  const std::uint32_t next_of_shard = rows_[row].next_of_shard;
  link(rows_[row].previous_of_shard, next_of_shard);
  if (next_of_shard == row)
    first_of_shard_.erase(rows_[row].shard);
  else
    first_of_shard_[rows_[row].shard] = next_of_shard;
  const std::uint32_t next_append = rows_[row].next_append;
  rows_[row] = Row{};
  rows_[row].next_append = next_append;
  free_.push_back(row);
  --count_;
}

std::vector<PartitionId> PartitionTable::partitions_of(ShardId shard) const {
  const auto first = first_of_shard_.find(shard);
  if (first == first_of_shard_.end()) return {};
  std::vector<PartitionId> found{rows_[first->second].partition};
  for (std::uint32_t row = rows_[first->second].next_of_shard; row != first->second; row = rows_[row].next_of_shard)
    found.push_back(rows_[row].partition);
  return found;
}

void PartitionTable::link(std::uint32_t row, std::uint32_t next) {
  rows_[row].next_of_shard = next & ((1u << kRowBits) - 1);
  rows_[next].previous_of_shard = row & ((1u << kRowBits) - 1);
}

void PartitionTable::insert(Slots& slots, std::uint32_t row) {
  const std::size_t mask = slots.size() - 1;
  std::size_t slot = mix(rows_[row].partition.value) & mask;
  while (slots[slot] != 0) slot = (slot + 1) & mask;
  slots[slot] = row + 1;
}

void PartitionTable::grow(Slots& slots) {
  const Slots old = std::exchange(slots, Slots(std::max<std::size_t>(8, slots.size() * 2)));
  for (const std::uint32_t row : old)
    if (row != 0) insert(slots, row - 1);
}

std::uint64_t PartitionTable::memory_bytes() const {
  std::uint64_t numbers = free_.capacity();
  for (const Slots& slots : slots_) numbers += slots.size();
  return rows_.size() * sizeof(Row) + numbers * sizeof(std::uint32_t);
}

}  // namespace braid::journal
