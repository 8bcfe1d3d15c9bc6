// Braid, Apache-2.0.
//
// The manifests of a loop's shards (records.hpp). What is in memory is what is durable: a change is applied when its
// log has it, by the same function that replays the log.
#include <unistd.h>

#include "actors/log/health/node_health.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {

namespace {
constexpr std::int64_t kTryManifestAgainMs = 1000;
constexpr std::size_t kLoadedAtOnce = 16;
}  // namespace

void Tier::open_manifests(const Topic& topic) {
  folder_ = topic.id;
  std::vector<std::vector<ShardId>> to_load(kLoadedAtOnce);
  for (const PartitionPlacement& partition : topic.partitions) {
    if (!services.has(partition.shard)) continue;
    manifests_.emplace(partition.shard, Manifest{{services.partitions, partition.id, StateLog::in_each_shard()}});
    if (const LogState log = services.log_of(partition.shard).state(partition.id); log.log_start < log.end)
      to_load[manifests_.size() % kLoadedAtOnce].push_back(partition.shard);
  }
  for (std::vector<ShardId>& shards : to_load) {
    if (shards.empty()) continue;
    ++loading_;
    load_manifest(std::move(shards));
  }
}

void Tier::load_manifest(std::vector<ShardId> shards) {
  if (shards.empty()) {
    if (--loading_ > 0) return;
    is_loaded_ = true;
    is_marking_copy_ = archive_.has_backup_mark && manifests_.contains(ShardId{0});
    note_holds();
    if (is_marking_copy_)
      set_hold(kCopy, true, [this] {
        is_marking_copy_ = false;
        note_holds();
        archive_.run(Archive::Work::upkeep, [mark = archive_.backup_mark()] { ::unlink(mark.c_str()); });
      });
    services.health->has_read("the manifests of object stores");
    for (const Then& then : std::exchange(when_loaded_, {})) then();
    if (!folder_ && logs_.empty()) return void(archive_.note_holdings(loop().index().value, {}, loop().now_ms()));
    is_sweeping_ = true;
    return sweep_from(PartitionId{0}, {});
  }
  const ShardId shard = shards.back();
  manifests_.at(shard).log.recover(
      this, [this, shard](const Bytes& key, const std::optional<Bytes>& value) { apply(shard, key, value); },
      [this, shard](const DamagedRange& range) {
        report_damage(services, shard, range);
        manifests_.at(shard).is_damaged = true;
      },
      [this, shards](Errc error) mutable {
        if (error == Errc::none) shards.pop_back();
        later(error == Errc::none ? 0 : kTryManifestAgainMs, [this, shards] { load_manifest(shards); });
      });
}

void Tier::change(ShardId shard, std::vector<StateChange> changes, Then then) {
  Manifest& manifest = manifests_.at(shard);
  manifest.log.put(this, changes, loop().wall_clock(), [this, shard, &manifest, changes, then](Errc error) {
    if (error != Errc::none) {
      ++manifest.repeating;
      return later(kTryManifestAgainMs, [this, shard, &manifest, changes, then] {
        --manifest.repeating;
        change(shard, changes, then);
      });
    }
    for (const StateChange& each : changes) apply(shard, each.key, each.value);
    if (manifest.log.snapshot_due()) write_snapshot(manifest);
    sweep_later();
    then();
  });
}

void Tier::change_all(std::map<ShardId, std::vector<StateChange>> changes, Then then) {
  if (changes.empty()) return then();
  const auto left = std::make_shared<std::size_t>(changes.size());
  for (auto& [shard, of_shard] : changes)
    change(shard, std::move(of_shard), [left, then] {
      if (--*left == 0) then();
    });
}

void Tier::note_holds() {
  unsigned holds = is_marking_copy_ ? kCopy : 0u;
  for (const auto& [shard, manifest] : manifests_) {
    if (manifest.is_damaged) holds |= kDamaged;
    for (const HoldText& text : kHoldTexts)
      if (manifest.records.contains(text.problem)) holds |= text.hold;
  }
  archive_.note_holds(loop().index().value, holds);
}

void Tier::announce(const Placed& first, Then then) {
  const StateChange loose = object_record(first.partition, first.extent, ObjectState::loose);
  change(first.shard, {loose}, [this, extent = first.extent, record = loose.key.str(), then = std::move(then)] {
    loose_.at(record).stays_until_ms = INT64_MAX;
    archive_.inventory.note_writing(extent, true);
    then();
  });
}

void Tier::abandon(const Placed& first) {
  const std::string record = object_record(first.partition, first.extent, ObjectState::loose).key.str();
  loose_.at(record).stays_until_ms = after_late_requests_ms();
  archive_.inventory.note_writing(first.extent, false);
}

void Tier::enlist(std::span<const Listing> listings, Then then) {
  std::map<ShardId, std::vector<StateChange>> changes;
  for (const Listing& listing : listings) {
    const Log* log = find_log(listing.partition);
    std::vector<StateChange>& of_shard = changes[listing.shard];
    bool is_live = listing.replaced.empty();
    for (const Extent& old : listing.replaced) {
      if (!log || !log->extents.contains(old)) continue;
      is_live = true;
      of_shard.push_back(object_record(listing.partition, old, ObjectState::loose));
      archive_.inventory.leave_alone(old, loop().now_ms() + archive_.settings.timeout_ms);  // for reads under way
    }
    of_shard.push_back(
        object_record(listing.partition, listing.extent, is_live ? ObjectState::live : ObjectState::loose));
  }
  change_all(std::move(changes), std::move(then));
}

void Tier::apply(ShardId shard, const Bytes& key, const std::optional<Bytes>& value) {
  const auto record = read_record(key, value);
  Log* log = record ? find_log(record->partition) : nullptr;
  if (record && record->start && log && *record->start < log->start) return;  // overtaken while it was repeated
  // What a later version has written is kept, too.
  std::map<std::string, std::string>& records = manifests_.at(shard).records;
  if (record && record->extent) {
    const auto known = records.find(key.str());
    const auto before = known == records.end() ? std::nullopt : read_record(key, Bytes::copy(known->second));
    archive_.inventory.note(before ? *before->extent : *record->extent, before ? before->state : ObjectState::gone,
                            record->state);
  }
  value ? static_cast<void>(records[key.str()] = value->str()) : static_cast<void>(records.erase(key.str()));
  if (!record) return;
  if (!log && (record->start || record->has_references.value_or(false) || record->state == ObjectState::live)) {
    log = &logs_[record->partition];
    log->shard = shard;
  }
  if (record->has_references) return log ? static_cast<void>(log->has_references = *record->has_references) : void();
  if (!record->extent) return log ? static_cast<void>(log->start = record->start.value_or(Offset{0})) : void();
  if (log) log->extents.erase(*record->extent);
  loose_.erase(key.str());
  if (record->state == ObjectState::live) log->extents.insert(*record->extent);
  // A leader before this one may still be sending it.
  if (record->state == ObjectState::loose)
    loose_[key.str()] = {shard, *record->extent, is_loaded_ ? 0 : after_late_requests_ms()};
}

void Tier::write_snapshot(Manifest& manifest) {
  if (manifest.is_damaged || manifest.repeating > 0) return;
  manifest.log.snapshot(this, [&records = manifest.records, last = std::make_shared<std::string>()](StateSlice& slice) {
    auto at = records.upper_bound(*last);
    for (; at != records.end() && !slice.is_full(); ++at) {
      slice.add({Bytes::copy(at->first), Bytes::copy(at->second)});
      *last = at->first;
    }
    return at != records.end();
  });
}

}  // namespace braid::tier
