// Braid, Apache-2.0.
//
// Encoded, all varints: the number of shards; of each its id, term and last index, how many entries are whole, and how
// many are not committed.
#include "persistence/journal/shard_table.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace braid::journal {

void encode_shards(const ShardPositions& positions, ByteWriter& out) {
  out.varint(positions.size());
  for (const ShardPosition& position : positions) {
    out.varint(position.shard.value);
    out.varint(position.term.value);
    out.varint(position.last.value);
    out.varint(position.last.value + 1 - position.first.value);
    out.varint(position.last.value - position.committed.value);
  }
}

std::optional<ShardPositions> decode_shards(ByteReader& in) {
  ShardPositions positions;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const ShardEntry last{ShardId(in.varint32()), Term(in.varint32()), RaftIndex(in.varint())};
    const std::uint64_t whole = in.varint(), tail = in.varint();
    if (!last.is_possible() || whole > last.index.value || tail > last.index.value ||
        (!positions.empty() && last.shard <= positions.back().shard))
      return std::nullopt;
    positions.push_back({last.shard, last.term, RaftIndex(last.index.value + 1 - whole),
                         RaftIndex(last.index.value - tail), last.index});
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
  return {shard, slot.last > slot.recovered.index ? term_ : slot.recovered.term, slot.first, slot.committed, slot.last};
}

ShardPositions ShardTable::positions() const {
  ShardPositions all;
  for (std::uint32_t shard = 0; shard < slots_.size(); ++shard)
    if (slots_[shard].last.value != 0) all.push_back(position(ShardId(shard)));
  return all;
}

void ShardTable::restore(const ShardPositions& positions) {
  const std::vector<Slot> before = std::exchange(slots_, {});
  for (const ShardPosition& position : positions) {
    restore(ShardEntry{position.shard, position.term, position.last});
    // A checkpoint may know more of it than a table that lies behind its position.
    const RaftIndex known = position.shard.value < before.size() ? before[position.shard.value].first : RaftIndex(1);
    slot_of(position.shard).first = std::clamp(known, position.first, RaftIndex(position.last.value + 1));
  }
}

void ShardTable::restore(const ShardEntry& entry) {
  Slot& slot = slot_of(entry.shard);
  slot.recovered = entry;
  slot.committed = slot.last = entry.index;
  slot.first = std::min(slot.first, entry.index);
}

void ShardTable::begin_term(Term term) {
  term_ = term;
  for (const Slot& slot : slots_) term_ = std::max(term_, slot.recovered.term);
}

ShardEntry ShardTable::next_entry(ShardId shard) {
  if (shard.value >= kMaxShards) return {.shard = shard};  // only a forged file names it
  return {shard, term_, RaftIndex(++slot_of(shard).last.value)};
}

void ShardTable::commit(ShardId shard, RaftIndex index) {
  if (index.value == 0) return;
  Slot& slot = slots_[shard.value];
  assert(index.value == slot.committed.value + 1 && index <= slot.last && "a tail is committed from its front");
  slot.committed = index;
}

void ShardTable::take_back(ShardId shard, RaftIndex index) {
  if (index.value == 0) return;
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
