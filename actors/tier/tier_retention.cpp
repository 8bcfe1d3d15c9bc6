// Braid, Apache-2.0.
//
// What goes, in this order: the manifest says that a log begins later and its objects are loose; the disks' part
// follows; the objects are deleted; the manifest forgets them.
#include "actors/tier/keeper.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"

namespace braid::tier {

namespace {
constexpr Offset kBehindAll{INT64_MAX};
constexpr std::int64_t kAsMuchAsAll = -2;
constexpr std::size_t kRemovedAtOnce = 100, kLooseLookedAt = 5000;
}  // namespace

void Tier::retain(PartitionId partition, Log& log, const Topic* topic) {
  if (log.is_moving) return;
  const bool is_tiered = topic && topic->settings.is_tiered();
  const Offset local = local_start(partition, log);
  const bool is_over = !is_tiered && log.extents.empty() && !log.is_uploading && (!topic || local >= log.start);
  if (is_over && !(folder_ && manifests_.at(log.shard).records.contains(start_record(partition, {}).key.str()))) {
    logs_.erase(partition);
    return archive_.keeper->topics_have_changed(false);
  }
  if (!folder_) return;
  const auto moved = [this, partition] { logs_.at(partition).is_moving = false; };
  if (is_over) return log.is_moving = true, change(log.shard, {start_record(partition, std::nullopt)}, moved);
  const bool gives_objects_up = !topic || (!is_tiered && topic->settings.remote_delete_on_disable);
  Offset start = topic ? retention_start(partition, log, topic->settings) : log.start;
  if (gives_objects_up) start = std::max(start, local);
  const Offset loose_until = gives_objects_up ? kBehindAll : start;
  const bool has_dead_object = !log.extents.empty() && log.extents.all().front().end <= loose_until;
  if (!has_dead_object && start <= log_start(partition, local)) return trim_disk(partition);
  log.is_moving = true;
  move_start(partition, start, loose_until, moved);
}

Offset Tier::retention_start(PartitionId partition, const Log& log, const TopicSettings& settings) const {
  const LogState local = services.log_of(log.shard).state(partition);
  Offset start = log_start(partition, local.log_start);
  if (!settings.deletes_old()) return start;
  const Timestamp now = services.expiry_clock.now();
  // What is in both places counts once.
  std::uint64_t bytes = local.bytes + log.extents.bytes();
  for (auto at = log.extents.behind(local.log_start); at != log.extents.all().end(); ++at) bytes -= at->bytes;
  for (const Extent& extent : log.extents.all()) {
    const bool is_old = settings.retention_ms >= 0 && extent.newest().value < now.value - settings.retention_ms;
    const std::uint64_t its_bytes = extent.end <= local.log_start ? extent.bytes : 0;
    const bool is_too_much = settings.retention_bytes >= 0 && extent.first < local.log_start &&
                             bytes - its_bytes >= static_cast<std::uint64_t>(settings.retention_bytes);
    if (!is_old && !is_too_much) break;
    start = std::max(start, is_old ? extent.end : std::min(extent.end, local.log_start));
    bytes -= its_bytes;
  }
  if (start < local.log_start) return start;
  const Journal& journal = services.journal_of(log.shard);
  const Offset on_disk = journal.retention_start(partition, now, settings.retention_ms, settings.retention_bytes);
  return std::max(start, std::min(on_disk, services.log_of(log.shard).committed_end(partition)));
}

void Tier::move_start(PartitionId partition, Offset start, Offset loose_until, Then then) {
  const Log& log = logs_.at(partition);
  std::vector<StateChange> changes{start_record(partition, std::max(start, log.start))};
  for (const Extent& extent : log.extents.all()) {
    if (extent.end > loose_until || changes.size() == kChangesAtOnce) break;
    changes.push_back(object_record(partition, extent, ObjectState::loose));
  }
  change(log.shard, std::move(changes), [this, partition, then = std::move(then)] {
    trim_disk(partition);
    then();
  });
}

void Tier::delete_before(PartitionId partition, Offset before, Then reply) {
  enter([&] {
    if (folder_) return move_start(partition, before, before, std::move(reply));
    // The manifests are being made.
    later(100, [this, partition, before, reply] {
      if (has(partition)) return delete_before(partition, before, reply);
      if (const auto shard = services.find_shard(partition))
        services.log_of(*shard).set_log_start(partition, before, nullptr);
      reply();
    });
  });
}

/// Records leave the disks here: only what a durable manifest has in objects, or calls deleted.
void Tier::trim_disk(PartitionId partition) {
  const Log* log = find_log(partition);
  const auto place = services.directory.find_partition(partition);
  if (!log || !place) return;
  const TopicSettings& settings = place->topic->settings;
  Offset start = log->start;
  if (settings.is_tiered() && !log->extents.empty()) {
    Offset wanted = services.journal_of(log->shard)
                        .retention_start(partition, services.expiry_clock.now(),
                                         std::max<std::int64_t>(settings.local_retention_ms, -1),
                                         std::max<std::int64_t>(settings.local_retention_bytes, -1));
    // But for a small last object, which the next one is to replace.
    if (const Extent& last = log->extents.all().back(); settings.storage == TopicStorage::object &&
                                                        settings.local_retention_ms == kAsMuchAsAll &&
                                                        settings.local_retention_bytes == kAsMuchAsAll)
      wanted = is_small(last) ? last.first : last.end;
    start = std::max(start, std::min(wanted, uploaded_end(partition, *log)));
  }
  if (start > local_start(partition, *log)) services.log_of(log->shard).set_log_start(partition, start, [](Errc) {});
}

void Tier::remove_loose() {
  if (is_removing_) return;
  struct Removal {
    ShardId shard;
    std::string record, key;
    Errand errand;
    bool is_done;
  };
  const auto removals = std::make_shared<std::vector<Removal>>();
  auto at = loose_.upper_bound(removed_until_);
  for (std::size_t left = kLooseLookedAt; at != loose_.end() && left > 0 && removals->size() < kRemovedAtOnce;
       ++at, --left) {
    const auto& [record, loose] = *at;
    removed_until_ = record;
    if (loose.stays_until_ms > loop().now_ms()) continue;
    // A damaged manifest may have lost that it became live. It is only forgotten, and a check finds it.
    removals->push_back({loose.shard,
                         record,
                         key_of(loose.extent),
                         {loose.extent.store, topic_name(loose.extent.topic)},
                         find_hole(loose.extent).has_value()});
  }
  if (at == loose_.end()) removed_until_.clear();
  if (removals->empty()) return;
  is_removing_ = true;
  const auto remove = [removals, &stores = archive_.stores] {
    std::set<std::string> failing;
    for (Removal& it : *removals) {
      if (it.is_done || failing.contains(it.errand.store)) continue;
      it.is_done = stores.remove(it.errand, it.key).has_value();
      if (!it.is_done) failing.insert(it.errand.store);
    }
    return failing.empty();
  };
  aside(Archive::Work::removal, remove, [this, removals](bool has_worked) {
    std::map<ShardId, std::vector<StateChange>> changes;
    for (const Removal& it : *removals) {
      if (!it.is_done || !loose_.contains(it.record)) continue;
      loose_.at(it.record).stays_until_ms = INT64_MAX;
      changes[it.shard].push_back({Bytes::copy(it.record), std::nullopt});
    }
    for (auto& [shard, of_shard] : changes) change(shard, std::move(of_shard), [] {});
    is_removing_ = false;
    if (has_worked) remove_loose();
  });
}

}  // namespace braid::tier
