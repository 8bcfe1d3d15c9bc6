// Braid, Apache-2.0.
//
// Encoded, all varints: the number of shards; of each its id, term and last index, how many entries are whole, and how
// many are not committed. To the id of a replicated one 4096 is added, and there follow the term of what is committed,
// and the mark behind its length.
#include "persistence/journal/shard_table.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace braid::journal {

void encode_shards(const ShardPositions& positions, ByteWriter& out) {
  out.varint(positions.size());
  for (const ShardPosition& position : positions) {
    out.varint(position.shard.value + (position.mark.empty() ? 0 : kMaxShards));
    out.varint(position.term.value);
    out.varint(position.last.value);
    out.varint(position.last.value + 1 - position.first.value);
    out.varint(position.last.value - position.committed.value);
    if (position.mark.empty()) continue;
    out.varint(position.committed_term.value);
    out.sized(position.mark.view());
  }
}

std::optional<ShardPositions> decode_shards(ByteReader& in) {
  ShardPositions positions;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const std::uint32_t id = in.varint32();
    const bool is_replicated = id / kMaxShards == 1;
    const ShardEntry last{ShardId(is_replicated ? id - kMaxShards : id), Term(in.varint32()), RaftIndex(in.varint())};
    const std::uint64_t whole = in.varint(), tail = in.varint();
    const bool is_new_replica = is_replicated && last.index.value == 0;
    if ((!last.is_possible() && !is_new_replica) || whole > last.index.value || tail > last.index.value ||
        (!positions.empty() && last.shard <= positions.back().shard))
      return std::nullopt;
    positions.push_back({last.shard, last.term, RaftIndex(last.index.value + 1 - whole),
                         RaftIndex(last.index.value - tail), last.index});
    if (!is_replicated) continue;
    positions.back().committed_term = Term(in.varint32());
    positions.back().mark = Bytes::copy(in.take_sized());
    if (positions.back().mark.empty()) return std::nullopt;
  }
  if (in.failed()) return std::nullopt;
  return positions;
}

ShardTable::Slot& ShardTable::slot_of(ShardId shard) {
  assert(shard.value < kMaxShards);
  if (shard.value >= slots_.size()) slots_.resize(shard.value + 1);
  return slots_[shard.value];
}

ShardPosition ShardTable::position(ShardId shard) const {
  if (shard.value >= slots_.size()) return {.shard = shard};
  const Slot& slot = slots_[shard.value];
  const Term term = slot.last > slot.recovered.index ? term_ : slot.recovered.term;
  return {shard, term, slot.first, slot.committed, slot.last, slot.committed_term, slot.mark};
}

ShardPositions ShardTable::positions() const {
  ShardPositions all;
  for (std::uint32_t shard = 0; shard < slots_.size(); ++shard)
    if (slots_[shard].last.value != 0 || !slots_[shard].mark.empty()) all.push_back(position(ShardId(shard)));
  return all;
}

void ShardTable::restore(const ShardPositions& positions) {
  std::vector<Slot> before = std::exchange(slots_, {});
  has_replicated_ = false;
  for (const ShardPosition& position : positions) {
    if (position.shard.value < before.size()) slot_of(position.shard) = std::move(before[position.shard.value]);
    restore(position);
  }
}

void ShardTable::restore(const ShardPosition& position) {
  Slot& slot = slot_of(position.shard);
  slot.recovered = {position.shard, position.term, position.last};
  slot.last = position.last;
  // A checkpoint may know more of it than a table that lies behind its position.
  slot.first = std::min(std::max(slot.first, position.first), RaftIndex(position.last.value + 1));
  slot.committed = position.mark.empty() ? position.last : position.committed;
  slot.committed_term = position.committed_term;
  slot.mark = position.mark;
  has_replicated_ |= !slot.mark.empty();
  std::erase_if(slot.tail,
                [&](const ReplicatedEntry& it) { return it.index <= slot.committed || it.index > slot.last; });
}

void ShardTable::restore_tail(ShardId shard, ReplicatedEntry entry) {
  if (is_replicated(shard)) slot_of(shard).tail.push_back(std::move(entry));
}

Offset ShardTable::committed_end(ShardId shard, PartitionId partition, Offset end) const {
  if (!is_replicated(shard)) return end;
  for (const ReplicatedEntry& entry : slots_[shard.value].tail)
    if (const auto* batch = std::get_if<ShardBatch>(&entry.content))
      for (const ShardBatch::Target& target : batch->targets)
        if (target.partition == partition) return target.base_offset;
  return end;
}

void ShardTable::end_replication() {
  for (ShardPosition position : positions()) {
    position.committed_term = {};
    position.mark = {};
    restore(position);
  }
  has_replicated_ = false;
}

void ShardTable::note_commit(ShardId shard, Term term, RaftIndex index, Bytes mark) {
  Slot& slot = slot_of(shard);
  assert(is_replicated(shard) && slot.committed <= index && index <= slot.last);
  slot.committed = index;
  slot.committed_term = term;
  if (!mark.empty()) slot.mark = std::move(mark);
}

void ShardTable::restore(const ShardEntry& entry) {
  Slot& slot = slot_of(entry.shard);
  slot.recovered = entry;
  slot.last = entry.index;
  slot.committed = slot.mark.empty() ? slot.last : std::min(slot.committed, slot.last);
  slot.first = std::min(slot.first, entry.index);
}

void ShardTable::begin_term(Term term) {
  term_ = term;
  for (const Slot& slot : slots_) term_ = std::max(term_, slot.recovered.term);
}

ShardEntry ShardTable::next_entry(ShardId shard) {
  if (shard.value >= kMaxShards) return {.shard = shard};  // only a forged file names it
  if (is_replicated(shard)) return {.shard = shard};
  return {shard, term_, RaftIndex(++slot_of(shard).last.value)};
}

void ShardTable::commit(ShardId shard, RaftIndex index) {
  if (index.value == 0 || is_replicated(shard)) return;
  Slot& slot = slots_[shard.value];
  assert(index.value == slot.committed.value + 1 && index <= slot.last && "a tail is committed from its front");
  slot.committed = index;
}

void ShardTable::take_back(ShardId shard, RaftIndex index) {
  if (index.value == 0 || is_replicated(shard)) return;
  Slot& slot = slots_[shard.value];
  assert(index > slot.committed && "what is committed stays");
  slot.last.value = std::min(slot.last.value, index.value - 1);
}

void ShardTable::pass_file(std::uint32_t file, const ShardPositions& at_end) {
  passed_file_ = std::max(passed_file_, file);
  for (const ShardPosition& position : at_end) {
    Slot& slot = slot_of(position.shard);
    slot.first.value = std::max(slot.first.value, std::min(position.last, slot.committed).value + 1);
  }
}

}  // namespace braid::journal
