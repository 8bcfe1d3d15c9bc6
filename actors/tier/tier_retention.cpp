// Braid, Apache-2.0.
//
// What goes, in this order: the manifest says that a log begins later and its objects are loose; the disks' part
// follows; the objects are deleted; the manifest forgets them.
#include "actors/tier/ask_tier.hpp"
#include "actors/tier/census.hpp"
#include "actors/tier/keeper.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {

namespace {
constexpr Offset kBehindAll{INT64_MAX};
constexpr std::size_t kRemovedAtOnce = 100, kLooseLookedAt = 500;

struct Removal {
  std::string record, topic;
  ShardEpochRef epoch;
  Extent extent;
  AskedObject asked;
  bool fills_hole = false;  ///< A damaged manifest may have lost that it became live. A check will find it.
  bool is_done = false;     ///< The manifest can forget it.
};

/// It blocks, and returns false if there is no use in going on now.
bool remove_dead_objects(Archive& archive, std::vector<Removal>& removals) {
  if (removals.empty()) return true;
  std::vector<AskedObject> asked;
  for (const Removal& it : removals) asked.push_back(it.asked);
  const Census census = take_census(archive, asked);
  if (census.holds != 0) return false;
  std::set<std::string> failing, deleted;
  for (std::size_t i = 0; i < removals.size(); ++i) {
    Removal& it = removals[i];
    const Fate fate = it.fills_hole ? Fate::forget : judge_loose(it.asked, census.objects[i]);
    it.is_done = fate == Fate::forget;
    if (fate != Fate::delete_object || failing.contains(it.asked.store)) continue;
    it.is_done = archive.inventory.is_deleted(it.extent) ||
                 !deleted.insert(it.asked.store + "/" + it.asked.key).second ||
                 archive.stores.remove({it.asked.store, it.topic}, it.asked.key);
    it.is_done ? archive.inventory.note_deleted(it.extent) : static_cast<void>(failing.insert(it.asked.store));
  }
  return failing.empty();
}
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
    remove_log(partition);
    return archive_.keeper->topics_have_changed(false);
  }
  if (!folder_) return;
  const auto moved = [this, partition](bool is_kept) {
    if (is_kept) logs_.at(partition).is_moving = false;
  };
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

void Tier::move_start(PartitionId partition, Offset start, Offset loose_until, Changed then) {
  const Log& log = logs_.at(partition);
  std::vector<StateChange> changes{start_record(partition, std::max(start, log.start))};
  for (const Extent& extent : log.extents.all()) {
    if (extent.end > loose_until || changes.size() == kChangesAtOnce) break;
    changes.push_back(object_record(partition, extent, ObjectState::loose));
  }
  change(log.shard, changes, [this, partition, then = std::move(then)](bool is_kept) {
    if (is_kept) trim_disk(partition);
    then(is_kept);
  });
}

void Tier::delete_before(PartitionId partition, Offset before, AppendDone reply) {
  enter([&] {
    if (folder_)
      return move_start(partition, before, before,
                        [reply](bool is_kept) { reply(is_kept ? Errc::none : Errc::unknown_outcome); });
    // The manifests are being made.
    later(100, [this, partition, before, reply, epoch = epoch_of(logs_.at(partition))] {
      if (epoch->has_ended()) return reply(Errc::not_leader);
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
  if (!log || !place || !is_loaded(log->shard)) return;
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

void Tier::remove_loose() {
  if (is_removing_ || archive_.inventory.holds() != 0) return;
  const auto removals = std::make_shared<std::vector<Removal>>();
  auto at = loose_.upper_bound(removed_until_);
  for (std::size_t left = kLooseLookedAt; at != loose_.end() && left > 0 && removals->size() < kRemovedAtOnce;
       ++at, --left) {
    const auto& [record, loose] = *at;
    removed_until_ = record;
    if (loose.stays_until_ms > loop().now_ms() || !is_loaded(loose.shard)) continue;
    const Extent& extent = loose.extent;
    const TopicRef topic = services.directory.find(extent.topic);
    const bool fills_hole = find_hole(extent).has_value();
    const bool is_unwanted = !topic || (!topic->settings.is_tiered() && topic->settings.remote_delete_on_disable);
    removals->push_back({record, extent.pack ? "" : topic_name(extent.topic), manifests_.at(loose.shard).epoch, extent,
                         AskedObject{extent.store, extent.object_key(), is_unwanted && !fills_hole}, fills_hole});
  }
  if (at == loose_.end()) removed_until_.clear();
  if (removals->empty() && at == loose_.end()) return;
  is_removing_ = true;
  const auto remove = [removals, &archive = archive_] {
    try {
      return remove_dead_objects(archive, *removals);
    } catch (const StepFailed&) {
      return false;  // The next sweep tries again.
    }
  };
  aside(Archive::Work::removal, remove, [this, removals](bool has_worked) {
    std::map<ShardId, std::vector<StateChange>> changes;
    for (const Removal& it : *removals) {
      if (!it.is_done || it.epoch->has_ended() || !loose_.contains(it.record)) continue;
      loose_.at(it.record).stays_until_ms = INT64_MAX;
      changes[it.epoch->shard].push_back({Bytes::copy(it.record), std::nullopt});
    }
    change_all(changes, [] {});
    is_removing_ = false;
    if (has_worked && !removed_until_.empty()) remove_loose();
  });
}

}  // namespace braid::tier
