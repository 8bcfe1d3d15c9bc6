// Braid, Apache-2.0.
//
// What goes, in this order: the manifest says that a log begins later and its objects are loose; the disks' part
// follows; the objects are deleted; the manifest forgets them.
#include "actors/tier/keeper.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {

namespace {
constexpr Offset kBehindAll{INT64_MAX};
constexpr std::size_t kRemovedAtOnce = 100, kLooseLookedAt = 500;
}  // namespace

void Tier::retain(PartitionId partition, Log& log, const Topic* topic) {
  // A damaged manifest may have lost this, and no store tells a check of it.
  if (is_doubtful(log) && !log.has_references && topic && topic->settings.storage == TopicStorage::object)
    mark_references(partition, log, true);
  if (log.is_moving || log.is_marking || is_doubtful(log)) return;
  const bool is_tiered = topic && topic->settings.is_tiered();
  const Offset local = local_start(partition, log);
  const bool has_left_store = topic && topic->settings.storage != TopicStorage::object;
  if (log.has_references && !log.is_in_round && has_left_store) {
    log.ahead_end = log.flush_to = ahead_end(partition, log);
    if (!is_tiered && !log.is_ahead_end_exact && services.log_of(log.shard).committed_end(partition) >= log.flush_to)
      return narrow_ahead_end(partition, local, Offset{0});
  }
  if (log.has_references && !log.is_in_round && (!topic || (has_left_store && local >= log.flush_to)))
    return mark_references(partition, log, false);
  // Without its start what it has given up would look like something that it lacks, and be spared (judge_loose).
  const bool is_over = !is_tiered && log.extents.empty() && !log.is_uploading && !log.has_references &&
                       !log.is_in_round && (!topic || (local >= log.start && !has_loose(partition)));
  if (is_over && !(folder_ && manifests_.at(log.shard).records.contains(start_record(partition, {}).key.str()))) {
    logs_.erase(partition);
    leave_lines(partition);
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
  Journal& journal = services.journal_of(log.shard);
  // What is in both places counts once.
  std::uint64_t bytes = std::min(local.bytes, journal.weigh(partition)) + log.extents.bytes();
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

void Tier::delete_before(PartitionId partition, Offset before, AppendDone reply) {
  enter([&] {
    if (folder_) return move_start(partition, before, before, [reply] { reply(Errc::none); });
    // The manifests are being made.
    later(100, [this, partition, before, reply] {
      if (has(partition)) return delete_before(partition, before, reply);
      const auto shard = services.find_shard(partition);
      if (!shard) return reply(Errc::unknown_partition);
      const Errc taken = services.log_of(*shard).set_log_start(partition, before, reply);
      if (taken != Errc::none) reply(taken);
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
  if (log->has_references || settings.storage == TopicStorage::object) {
    start = uploaded_end(partition, *log);
  } else if (settings.is_tiered() && !log->extents.empty()) {
    const Offset wanted = services.journal_of(log->shard)
                              .retention_start(partition, services.expiry_clock.now(),
                                               std::max<std::int64_t>(settings.local_retention_ms, -1),
                                               std::max<std::int64_t>(settings.local_retention_bytes, -1));
    start = std::max(start, std::min(wanted, uploaded_end(partition, *log)));
  }
  if (start > local_start(partition, *log)) services.log_of(log->shard).set_log_start(partition, start, [](Errc) {});
}

bool Tier::has_loose(PartitionId partition) const {
  for (const std::string& prefix : object_prefixes(partition))
    if (const auto at = loose_.lower_bound(prefix); at != loose_.end() && at->first.starts_with(prefix)) return true;
  return false;
}

Inventory::Fate Tier::judge_loose(const Extent& extent) {
  // A damaged manifest may have lost that it became live. It is only forgotten, and a check finds it.
  if (find_hole(extent)) return Inventory::Fate::forget;
  const TopicRef topic = services.directory.find(extent.topic);
  const bool is_unwanted = !topic || (!topic->settings.is_tiered() && topic->settings.remote_delete_on_disable);
  return archive_.inventory.judge_loose(extent, is_unwanted, loop().now_ms());
}

void Tier::remove_loose() {
  if (is_removing_ || archive_.holds() != 0) return;
  struct Removal {
    std::string record, topic;
    Loose loose;
    bool is_done;
  };
  const auto removals = std::make_shared<std::vector<Removal>>();
  auto at = loose_.upper_bound(removed_until_);
  for (std::size_t left = kLooseLookedAt; at != loose_.end() && left > 0 && removals->size() < kRemovedAtOnce;
       ++at, --left) {
    const auto& [record, loose] = *at;
    removed_until_ = record;
    const auto fate = loose.stays_until_ms > loop().now_ms() ? Inventory::Fate::wait : judge_loose(loose.extent);
    if (fate == Inventory::Fate::wait) continue;
    removals->push_back(
        {record, loose.extent.pack ? "" : topic_name(loose.extent.topic), loose, fate == Inventory::Fate::forget});
  }
  if (at == loose_.end()) removed_until_.clear();
  if (removals->empty() && at == loose_.end()) return;
  is_removing_ = true;
  const auto remove = [removals, &archive = archive_] {
    std::set<std::string> failing, deleted;
    for (Removal& it : *removals) {
      const Extent& extent = it.loose.extent;
      if (it.is_done || failing.contains(extent.store)) continue;
      it.is_done = !deleted.insert(extent.store + "/" + extent.object_key()).second ||
                   archive.stores.remove({extent.store, it.topic}, extent.object_key());
      it.is_done ? archive.inventory.note_deleted(extent) : static_cast<void>(failing.insert(extent.store));
    }
    return failing.empty();
  };
  aside(Archive::Work::removal, remove, [this, removals](bool has_worked) {
    std::map<ShardId, std::vector<StateChange>> changes;
    for (const Removal& it : *removals) {
      if (!it.is_done || !loose_.contains(it.record)) continue;
      loose_.at(it.record).stays_until_ms = INT64_MAX;
      changes[it.loose.shard].push_back({Bytes::copy(it.record), std::nullopt});
    }
    change_all(std::move(changes), [] {});
    is_removing_ = false;
    if (has_worked && !removed_until_.empty()) remove_loose();
  });
}

}  // namespace braid::tier
