// Braid, Apache-2.0.
#include "actors/log/interest/table.hpp"

#include <algorithm>
#include <cassert>

#include "codecs/mqtt/topic.hpp"

namespace braid::interest {
namespace {

bool is_sound_piece(const Piece& piece) {
  const auto is_sound = [](const OwnedFilter& each) {
    return each.key.exact.shape.levels <= kMostLevels && each.key.prefix.shape.is_prefix();
  };
  return piece.shards.count <= kMostShards && std::ranges::all_of(piece.added, is_sound);
}

}  // namespace

Interested Snapshot::find(std::string_view name) const {
  std::vector<OwnerSlot> slots;
  if (!shapes_.empty()) {
    const HashedName hashed(name, seed_);
    for (const Shape shape : shapes_)
      if (const auto hash = hashed.hash_as(shape)) entries_.find(*hash, slots);
  }
  return conclude(slots, mqtt::first_level(name));
}

Interested Snapshot::find_first_level(std::string_view level) const {
  std::vector<OwnerSlot> slots;
  if (!shapes_.empty()) {
    entries_.find(hash_first_level(level, seed_), slots);
    if (!level.starts_with('$')) entries_.find(hash_first_level(std::nullopt, seed_), slots);
  }
  return conclude(slots, level);
}

Interested Snapshot::find_any() const {
  Interested found{{}, missing_ != Summary{}};
  for (const auto& [owner, destination] : destinations_) found.owners.push_back(owner);
  return found;
}

bool Snapshot::leads_to(Destination destination) const {
  return std::ranges::any_of(destinations_, [&](const auto& each) { return each.second == destination; });
}

Interested Snapshot::conclude(const std::vector<OwnerSlot>& slots, std::string_view first_level) const {
  Interested found{incomplete_, missing_.is_all};
  for (const OwnerSlot slot : slots) found.owners.push_back(owners_[slot]);
  std::ranges::sort(found.owners);
  found.owners.erase(std::unique(found.owners.begin(), found.owners.end()), found.owners.end());
  if (!missing_.first_levels.empty())
    found.must_wait =
        missing_.covers(hash_first_level(first_level, seed_)) || missing_.covers(hash_first_level(std::nullopt, seed_));
  return found;
}

Table::Known& Table::known(Owner owner) {
  assert(owners_.size() < UINT16_MAX);
  return owners_.try_emplace(owner, Known{static_cast<OwnerSlot>(owners_.size())}).first->second;
}

Table::Known* Table::find_announced(Owner owner, NodeId from, OwnedShards shards) {
  const auto found = owners_.find(owner);
  const Destination sender{from, owner.kind == Owner::Kind::shard ? shards.epoch : LeaderEpoch{0}};
  return found != owners_.end() && found->second.destination == sender ? &found->second : nullptr;
}

bool Table::apply(NodeId from, const Piece& piece) {
  const PieceId& id = piece.id;
  if (incarnations_.is_over({from, id.from}) || !is_sound_piece(piece)) return false;
  Stream& stream = streams_[from];
  if (id.number == 0 && std::pair(id.from, id.stream) > std::pair(stream.incarnation, stream.stream)) {
    stream = {id.from, id.stream};
    awaited_.erase({from, id.from});
    begin(from, piece.shards);
  }
  if (id.from != stream.incarnation || id.stream != stream.stream || id.number > stream.next_number) return false;
  if (id.number < stream.next_number) return true;
  ++stream.next_number;
  has_changed_ = true;
  for (const OwnedFilter& each : piece.removed)
    if (Known* owner = find_announced(each.owner, from, piece.shards)) remove(*owner, each.key);
  for (const OwnedFilter& each : piece.added)
    if (Known* owner = find_announced(each.owner, from, piece.shards)) add(*owner, each.key);
  if (piece.is_complete && !std::exchange(stream.is_complete, true)) complete(from, piece.shards);
  return true;
}

void Table::begin(NodeId from, OwnedShards shards) {
  std::vector<Known*> replaced{&known(Owner::of(from))};
  replaced.back()->destination = {from};
  if (summaries_ && shards.epoch < summaries_->epoch) shards.count = 0;
  for (ShardId shard{0}; shard.value < shards.count; ++shard.value) {
    Known& owner = known(Owner::of(shard));
    if (owner.destination && owner.destination->epoch > shards.epoch) continue;
    owner.destination = {from, shards.epoch};
    replaced.push_back(&owner);
  }
  clear(replaced);
}

void Table::complete(NodeId from, OwnedShards shards) {
  for (auto& [owner, its] : owners_) its.is_complete |= find_announced(owner, from, shards) != nullptr;
}

void Table::add(Known& owner, const FilterKey& key) {
  const bool fits = key.exact.shape.is_prefix() || shapes_.contains(key.exact.shape) || limited_shapes_ < kMostShapes;
  const auto& [shape, hash] = fits ? key.exact : key.prefix;
  entries_.insert(hash, owner.slot);
  entries_.insert(key.first_level, owner.slot);
  ++owner.shapes[shape];
  ++filter_count_;
  if (shapes_[shape]++ == 0 && !shape.is_prefix()) ++limited_shapes_;
}

void Table::remove(Known& owner, const FilterKey& key) {
  for (const auto& [shape, hash] : {key.exact, key.prefix}) {
    if (!owner.shapes.contains(shape) || !entries_.erase(hash, owner.slot)) continue;
    entries_.erase(key.first_level, owner.slot);
    return uncount(owner, shape, 1);
  }
}

void Table::uncount(Known& owner, Shape shape, std::size_t entries) {
  filter_count_ -= entries;
  if ((owner.shapes.at(shape) -= entries) == 0) owner.shapes.erase(shape);
  if ((shapes_.at(shape) -= entries) != 0) return;
  shapes_.erase(shape);
  if (!shape.is_prefix()) --limited_shapes_;
}

void Table::clear(const std::vector<Known*>& owners) {
  const std::size_t filters_before = filter_count_;
  std::vector<bool> is_erased(owners_.size());
  for (Known* owner : owners) {
    is_erased[owner->slot] = true;
    owner->is_complete = false;
    while (!owner->shapes.empty()) uncount(*owner, owner->shapes.begin()->first, owner->shapes.begin()->second);
  }
  if (filter_count_ != filters_before) entries_.erase_owners(is_erased);
  has_changed_ = true;
}

void Table::follow(const leases::Incarnations& incarnations) {
  incarnations_ = incarnations;
  has_changed_ |= std::erase_if(awaited_, [&](leases::Incarnation each) { return incarnations.is_over(each); }) > 0;
  std::erase_if(streams_, [&](const auto& each) {
    if (!incarnations.is_over({each.first, each.second.incarnation})) return false;
    Known& owner = known(Owner::of(each.first));
    owner.destination.reset();
    clear({&owner});
    return true;
  });
}

void Table::set_summaries(std::optional<StoredSummaries> summaries) {
  summaries_ = std::move(summaries);
  has_changed_ = true;
}

std::shared_ptr<const Snapshot> Table::publish() {
  has_changed_ = false;
  const auto snapshot = std::make_shared<Snapshot>();
  snapshot->seed_ = seed_;
  snapshot->entries_ = entries_.share();
  for (const auto& [shape, entries] : shapes_) snapshot->shapes_.push_back(shape);
  snapshot->owners_.resize(owners_.size());
  for (const auto& [owner, its] : owners_) {
    snapshot->owners_[its.slot] = owner;
    if (!its.destination || (its.is_complete && its.shapes.empty())) continue;
    snapshot->destinations_.emplace_hint(snapshot->destinations_.end(), owner, *its.destination);
    if (!its.is_complete) snapshot->incomplete_.push_back(owner);
  }
  snapshot->missing_.is_all = !awaited_.empty() || (!summaries_ && !owners_.contains(Owner::of(ShardId{0})));
  if (summaries_)
    for (const auto& [shard, summary] : summaries_->shards)
      if (!owners_.contains(Owner::of(shard))) snapshot->missing_.add(summary);
  return snapshot;
}

}  // namespace braid::interest
