// Braid, Apache-2.0.
#include "actors/log/interest/table.hpp"

#include <algorithm>
#include <cassert>

#include "codecs/mqtt/topic.hpp"

namespace braid::interest {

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

Interested Snapshot::find_members() const {
  Interested found = find(kMembersFilter);
  std::erase_if(found.owners, [this](Owner owner) {
    return owner.kind != Owner::Kind::shard || owner.id + 1 == leaders_->opened.size();
  });
  found.must_wait = may_miss_members_;
  return found;
}

bool Snapshot::leads_to(Owner owner, const Destination& destination) const {
  const auto found = destinations_.find(owner);
  return found != destinations_.end() && found->second == destination;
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

Table::Table(std::uint64_t seed, std::set<leases::Incarnation> earlier, std::uint32_t state_shards)
    : seed_(seed), awaited_(std::move(earlier)) {
  const std::vector<std::optional<Destination>> unknown(state_shards + 1);
  leaders_ = std::make_shared<const ShardLeaders>(ShardLeaders{unknown, unknown});
}

bool Table::is_sound(const Piece& piece) const {
  const auto is_filter = [](const OwnedFilter& each) {
    return each.key.exact.shape.levels <= kMostLevels && each.key.prefix.shape.is_prefix();
  };
  const auto is_shard = [this](const ShardLoad& each) { return each.shard.value < leaders_->opened.size(); };
  return std::ranges::all_of(piece.added, is_filter) && std::ranges::all_of(piece.loaded, is_shard) &&
         std::ranges::all_of(piece.opened, is_shard);
}

Table::Known& Table::known(Owner owner) {
  assert(owners_.size() < UINT16_MAX);
  return owners_.try_emplace(owner, Known{static_cast<OwnerSlot>(owners_.size())}).first->second;
}

Table::Known* Table::find_announced(Owner owner, NodeId from) {
  const auto found = owners_.find(owner);
  const bool is_its = found != owners_.end() && found->second.destination && found->second.destination->node == from;
  return is_its ? &found->second : nullptr;
}

bool Table::apply(NodeId from, const Piece& piece) {
  const PieceId& id = piece.id;
  if (incarnations_.is_over({from, id.from}) || !is_sound(piece)) return false;
  Stream& stream = streams_[from];
  std::vector<Known*> replaced;
  if (id.number == 0 && std::pair(id.from, id.stream) > std::pair(stream.incarnation, stream.stream)) {
    stream = {id.from, id.stream};
    awaited_.erase({from, id.from});
    replaced.emplace_back(&known(Owner::of(from)))->destination = {from};
  }
  if (id.from != stream.incarnation || id.stream != stream.stream || id.number > stream.next_number) return false;
  if (id.number < stream.next_number) return true;
  ++stream.next_number;
  has_changed_ = true;
  if (!piece.loaded.empty() || !piece.opened.empty()) take_shards(from, piece, replaced);
  if (!replaced.empty()) clear(replaced);
  for (const OwnedFilter& each : piece.removed)
    if (Known* owner = find_announced(each.owner, from)) remove(*owner, each.key);
  for (const OwnedFilter& each : piece.added)
    if (Known* owner = find_announced(each.owner, from)) add(*owner, each.key);
  for (const Owner each : piece.completed)
    if (Known* owner = find_announced(each, from)) owner->is_complete = true;
  return true;
}

void Table::take_shards(NodeId from, const Piece& piece, std::vector<Known*>& replaced) {
  ShardLeaders leaders = *leaders_;
  for (const ShardLoad& load : piece.loaded)
    if (auto& leader = leaders.loaded[load.shard.value]; !leader || leader->rank() <= load.rank())
      leader = {from, load.epoch, load.life};
  for (const ShardLoad& load : piece.opened) {
    auto& leader = leaders.opened[load.shard.value];
    const auto summary = summaries_.find(load.shard);
    if (leader ? leader->rank() > load.rank() : summary != summaries_.end() && summary->second.rank > load.rank())
      continue;
    leader = {from, load.epoch, load.life};
    replaced.emplace_back(&known(Owner::of(load.shard)))->destination = leader;
  }
  leaders_ = std::make_shared<const ShardLeaders>(std::move(leaders));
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

void Table::set_summaries(StoredSummaries summaries) {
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
  snapshot->leaders_ = leaders_;
  snapshot->missing_.is_all = !awaited_.empty();
  for (ShardId shard{0}; shard.value < leaders_->opened.size(); ++shard.value) {
    if (leaders_->opened[shard.value]) continue;
    const auto stored = summaries_.find(shard);
    const Summary summary = stored == summaries_.end() ? Summary{true} : stored->second.summary;
    snapshot->missing_.add(summary);
    snapshot->may_miss_members_ |=
        shard.value + 1 < leaders_->opened.size() && summary.covers(hash_first_level(kMembersFilter, seed_));
  }
  return snapshot;
}

}  // namespace braid::interest
