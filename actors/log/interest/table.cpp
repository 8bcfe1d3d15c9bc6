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
  entries_.find(hash_first_level(level, seed_), slots);
  if (!level.starts_with('$')) entries_.find(hash_first_level(std::nullopt, seed_), slots);
  return conclude(slots, level);
}

Interested Snapshot::conclude(const std::vector<OwnerSlot>& slots, std::string_view first_level) const {
  Interested found;
  for (const OwnerSlot slot : slots) found.owners.push_back(owners_[slot]);
  std::ranges::sort(found.owners);
  found.owners.erase(std::unique(found.owners.begin(), found.owners.end()), found.owners.end());
  found.must_wait = std::ranges::any_of(missing_, [&](const auto& summary) { return summary->may_match(first_level); });
  return found;
}

Table::Known& Table::known(Owner owner) {
  assert(owners_.size() < UINT16_MAX);
  return owners_.try_emplace(owner, Known{static_cast<OwnerSlot>(owners_.size())}).first->second;
}

Table::Outcome Table::apply(const Change& change) {
  Known& owner = known(change.owner);
  if (owner.version && change.version <= *owner.version) return Outcome::out_of_date;
  if (change.is_whole)
    clear(owner);
  else if (!owner.version || change.version != Version{owner.version->epoch, owner.version->number + 1})
    return Outcome::needs_whole;
  owner.version = change.version;
  for (const FilterKey& key : change.removed) remove(owner, key);
  for (const FilterKey& key : change.added) add(owner, key);
  return Outcome::applied;
}

void Table::add(Known& owner, const FilterKey& key) {
  const bool fits = key.exact.shape.is_prefix() || shapes_.contains(key.exact.shape) || limited_shapes_ < kMostShapes;
  const auto& [shape, hash] = fits ? key.exact : key.prefix;
  entries_.insert(hash, owner.slot);
  entries_.insert(key.first_level, owner.slot);
  ++owner.shapes[shape];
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
  if ((owner.shapes.at(shape) -= entries) == 0) owner.shapes.erase(shape);
  if ((shapes_.at(shape) -= entries) != 0) return;
  shapes_.erase(shape);
  if (!shape.is_prefix()) --limited_shapes_;
}

void Table::clear(Known& owner) {
  if (owner.version) entries_.erase_owner(owner.slot);
  while (!owner.shapes.empty()) uncount(owner, owner.shapes.begin()->first, owner.shapes.begin()->second);
}

void Table::fence(NodeId node, std::uint64_t incarnation) {
  Known& owner = known({Owner::Kind::node, static_cast<std::uint32_t>(node.value)});
  if (owner.version && owner.version->epoch > incarnation) return;
  clear(owner);
  owner.version = {incarnation, UINT64_MAX};
}

void Table::set_summary(ShardId shard, Summary summary) {
  known({Owner::Kind::shard, shard.value}).summary = std::make_shared<const Summary>(std::move(summary));
}

std::shared_ptr<const Snapshot> Table::publish() {
  const auto snapshot = std::make_shared<Snapshot>();
  snapshot->seed_ = seed_;
  snapshot->entries_ = entries_.share();
  for (const auto& [shape, entries] : shapes_) snapshot->shapes_.push_back(shape);
  snapshot->owners_.resize(owners_.size());
  for (const auto& [owner, its] : owners_) {
    snapshot->owners_[its.slot] = owner;
    if (!its.version && its.summary) snapshot->missing_.push_back(its.summary);
  }
  return snapshot;
}

}  // namespace braid::interest
