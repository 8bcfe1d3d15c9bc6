// Braid, Apache-2.0.
//
// The manifests of a loop's shards (records.hpp). What is in memory is what is durable: a change is applied when its
// log has it, by the same function that replays the log.
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {

namespace {
constexpr std::int64_t kTryManifestAgainMs = 1000;
}  // namespace

void Tier::change(ShardId shard, const std::vector<StateChange>& changes, Changed then) {
  const auto found = manifests_.find(shard);
  if (found == manifests_.end()) return later(0, [then = std::move(then)] { then(false); });
  found->second.changing[++next_change_] = std::move(then);
  put_change(found->second.epoch, changes, next_change_);
}

/// After the end of the epoch, `detach` answers.
void Tier::put_change(const ShardEpochRef& epoch, const std::vector<StateChange>& changes, std::uint64_t number) {
  if (epoch->has_ended()) return;
  Manifest& manifest = manifests_.at(epoch->shard);
  manifest.log->put(this, changes, loop().wall_clock(), [this, epoch, &manifest, changes, number](Errc error) {
    if (epoch->has_ended()) return;
    if (error != Errc::none) {
      ++manifest.repeating;
      return later(kTryManifestAgainMs, [this, epoch, &manifest, changes, number] {
        if (!epoch->has_ended()) --manifest.repeating;
        put_change(epoch, changes, number);
      });
    }
    for (const StateChange& each : changes) apply(epoch->shard, each.key, each.value);
    if (manifest.log->snapshot_due()) write_snapshot(manifest);
    sweep_later();
    manifest.changing.extract(number).mapped()(true);
  });
}

void Tier::change_all(const std::map<ShardId, std::vector<StateChange>>& changes, const Then& then) {
  if (changes.empty()) return then();
  const auto left = std::make_shared<std::size_t>(changes.size());
  for (const auto& [shard, of_shard] : changes)
    change(shard, of_shard, [left, then](bool) {
      if (--*left == 0) then();
    });
}

void Tier::announce(const Placed& first, const Changed& then) {
  if (first.epoch->has_ended()) return then(false);
  // Before the manifest names it, because the shard's next leader may ask about it at once.
  archive_.inventory.note_writing(first.extent, true);
  const StateChange loose = object_record(first.partition, first.extent, ObjectState::loose);
  change(first.shard, {loose}, [this, extent = first.extent, record = loose.key.str(), then](bool is_kept) {
    if (is_kept)
      loose_.at(record).stays_until_ms = INT64_MAX;
    else
      archive_.inventory.note_writing(extent, false);
    then(is_kept);
  });
}

void Tier::abandon(const Placed& first) {
  const std::string record = object_record(first.partition, first.extent, ObjectState::loose).key.str();
  if (!first.epoch->has_ended()) loose_.at(record).stays_until_ms = after_late_requests_ms();
  archive_.inventory.note_writing(first.extent, false);
}

void Tier::enlist(std::span<const Listing> listings, Then then) {
  std::map<ShardId, std::vector<StateChange>> changes;
  for (const Listing& listing : listings) {
    if (listing.epoch->has_ended()) continue;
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
  change_all(changes, then);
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
  if (!log && (record->start || record->has_references.value_or(false) || record->state == ObjectState::live))
    log = &add_log(record->partition, shard);
  if (record->has_references) return log ? static_cast<void>(log->has_references = *record->has_references) : void();
  if (!record->extent) return log ? static_cast<void>(log->start = record->start.value_or(Offset{0})) : void();
  if (log) log->extents.erase(*record->extent);
  loose_.erase(key.str());
  if (record->state == ObjectState::live) log->extents.insert(*record->extent);
  // A leader before this one may still be sending it.
  if (record->state == ObjectState::loose)
    loose_[key.str()] = {shard, *record->extent, is_loaded(shard) ? 0 : after_late_requests_ms()};
}

void Tier::write_snapshot(Manifest& manifest) {
  if (manifest.is_damaged || manifest.repeating > 0) return;
  manifest.log->snapshot(this,
                         [&records = manifest.records, last = std::make_shared<std::string>()](StateSlice& slice) {
                           auto at = records.upper_bound(*last);
                           for (; at != records.end() && !slice.is_full(); ++at) {
                             slice.add({Bytes::copy(at->first), Bytes::copy(at->second)});
                             *last = at->first;
                           }
                           return at != records.end();
                         });
}

}  // namespace braid::tier
