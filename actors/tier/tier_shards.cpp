// Braid, Apache-2.0.
//
// A tier loads a shard's manifest when this node begins to lead the shard, and forgets all of it when that epoch ends.
// Work that is under way carries the epoch, and so cannot touch the shard in a later one.
#include <unistd.h>

#include "actors/log/health/node_health.hpp"
#include "actors/tier/keeper.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {
namespace {

constexpr std::int64_t kLoadManifestAgainMs = 1000;
constexpr std::size_t kManifestsLoadedAtOnce = 16;

}  // namespace

bool Tier::is_loaded(ShardId shard) const {
  const auto found = manifests_.find(shard);
  return found != manifests_.end() && found->second.state == Manifest::State::loaded &&
         !found->second.epoch->has_ended();
}

bool Tier::is_assigned_here(ShardId shard) const {
  return is_loaded(shard) && services.is_assigned_here(*manifests_.at(shard).epoch);
}

void Tier::follow_shard(ShardId shard) {
  if (!knows_topics_) return;
  const ShardLife& life = services.shard_lives.of(shard);
  const auto found = manifests_.find(shard);
  const ShardEpochRef before = found == manifests_.end() ? nullptr : found->second.epoch;
  const ShardEpochRef now = life.is_here() ? life.leadership() : nullptr;
  if (before == now) return;
  if (before) detach(shard);
  if (now) attach(shard);
  load_next();
}

void Tier::attach(ShardId shard) {
  Manifest& manifest = manifests_[shard];
  manifest.epoch = services.shard_lives.of(shard).leadership();
  archive_.inventory.add_shard(manifest.epoch);
  for (const auto& [id, topic] : tiered_topics_) take_in(*topic, shard);
  open_manifest(manifest);
}

void Tier::detach(ShardId shard) {
  Manifest& manifest = manifests_.at(shard);
  for (const PartitionId partition : std::set(manifest.partitions)) {
    for (const Extent& extent : logs_.at(partition).extents.all())
      archive_.inventory.note(extent, ObjectState::live, ObjectState::gone);
    remove_log(partition);
  }
  std::erase_if(loose_, [this, shard](const auto& each) {
    if (each.second.shard == shard) archive_.inventory.note(each.second.extent, ObjectState::loose, ObjectState::gone);
    return each.second.shard == shard;
  });
  archive_.inventory.remove_shard(shard);
  const auto changing = std::move(manifest.changing);
  manifests_.erase(shard);
  for (const auto& [number, then] : changing) then(false);
}

void Tier::open_manifest(Manifest& manifest) {
  if (!folder_) return;
  for (const PartitionPlacement& partition : services.directory.find(*folder_)->partitions)
    if (partition.shard == manifest.epoch->shard) {
      manifest.partition = partition.id;
      manifest.log.emplace(services.own_partitions, partition.id, StateLog::in_each_shard(), manifest.epoch);
    }
}

void Tier::load_next() {
  const auto is_loading = [](const auto& each) { return each.second.state == Manifest::State::loading; };
  auto loading = static_cast<std::size_t>(std::ranges::count_if(manifests_, is_loading));
  for (auto& [shard, manifest] : manifests_) {
    if (manifest.state != Manifest::State::waiting) continue;
    const LogState log = manifest.log ? services.log_of(shard).state(manifest.partition) : LogState{};
    if (log.log_start >= log.end) {
      finish_loading(shard);
    } else if (loading < kManifestsLoadedAtOnce) {
      ++loading;
      manifest.state = Manifest::State::loading;
      later(0, [this, epoch = manifest.epoch] { load_manifest(epoch); });
    }
  }
  if (loading != 0) return;
  if (!std::exchange(reported_loading_, {}).expired()) services.health->has_read("the manifests of object stores");
  sweep_now();
}

void Tier::load_manifest(const ShardEpochRef& epoch) {
  if (epoch->has_ended()) return;
  const ShardId shard = epoch->shard;
  manifests_.at(shard).log->recover(
      this, [this, shard](const Bytes& key, const std::optional<Bytes>& value) { apply(shard, key, value); },
      [this, shard](const DamagedRange& range) {
        report_damage(services, shard, range);
        manifests_.at(shard).is_damaged = true;
      },
      [this, epoch](Errc error) {
        if (error != Errc::none) return later(kLoadManifestAgainMs, [this, epoch] { load_manifest(epoch); });
        finish_loading(epoch->shard);
        load_next();
      });
}

void Tier::finish_loading(ShardId shard) {
  manifests_.at(shard).state = Manifest::State::loaded;
  note_holds(shard);
  if (shard != ShardId{0} || !archive_.has_backup_mark || !folder_) return;
  answer(shard, SetHold{kCopy, true}, [this](const std::optional<TierReply>& reply) {
    if (!reply) return;
    archive_.has_backup_mark = false;
    archive_.run(Archive::Work::removal, [mark = archive_.backup_mark] { ::unlink(mark.c_str()); });
  });
}

void Tier::note_holds(ShardId shard) {
  const Manifest& manifest = manifests_.at(shard);
  unsigned holds = manifest.is_damaged ? unsigned{kDamaged} : 0U;
  if (shard == ShardId{0} && archive_.has_backup_mark) holds |= kCopy;
  for (const HoldText& text : kHoldTexts)
    if (manifest.records.contains(text.problem)) holds |= text.hold;
  archive_.inventory.note_loaded(shard, holds);
}

}  // namespace braid::tier
