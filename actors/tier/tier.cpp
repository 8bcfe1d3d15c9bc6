// Braid, Apache-2.0.
//
// Which partitions a tier has, and its sweep through them: only while there are any.
#include "actors/tier/tier.hpp"

#include "actors/log/health/node_health.hpp"
#include "actors/tier/keeper.hpp"
#include "actors/tier/packer.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"

namespace braid::tier {
namespace {

constexpr std::size_t kLogsInTurn = 200, kTopicsInTurn = 2000;
/// About, in memory.
constexpr std::uint64_t kLogBytes = 1024, kExtentBytes = 600;

}  // namespace

Tier::Tier(caf::actor_config& config, Loop& loop, LogServices& own, Archive& archive)
    : Pinned(config, loop), services(own), archive_(archive), buffers_(own.budget, true), tables_(own.budget, true) {}

Tier::behavior_type Tier::make_behavior() {
  if (services.shard_life.is_here()) {
    reported_loading_ = services.shard_life.epoch();
    services.health->reads("the manifests of object stores");
  }
  services.health->stores_have({});
  services.directory.on_change(guard([this](const DirectoryChange& changed) { follow(changed); }));
  services.shard_lives.watch(guard([this](ShardId shard) { later(0, [this, shard] { follow_shard(shard); }); }));
  if (const TopicRef own = services.directory.find(kTierTopic); own && own->internal) folder_ = own->id;
  serve_calls();
  note_topics_from(0);
  return {[](const Wake&) {}};  // an actor without a behaviour ends
}

void Tier::on_exit() {
  outside_.clear();
  manifests_.clear();
  logs_.clear();
  sweep_timer_.cancel();
  lines_.clear();
  buffers_.set(0);
  tables_.set(0);
  Pinned::on_exit();
}

void Tier::note_topics_from(std::size_t place) {
  const std::vector<TopicRef>& topics = services.directory.places();
  for (const std::size_t end = place + kTopicsInTurn; place < std::min(end, topics.size()); ++place)
    if (topics[place]) note_topic(topics[place]);
  if (place < topics.size()) return later(0, [this, place] { note_topics_from(place); });
  knows_topics_ = true;
  for (const ShardId shard : services.shard_lives.shards())
    if (services.shard_lives.of(shard).is_here()) attach(shard);
  load_next();
}

void Tier::note_topic(const TopicRef& topic) {
  if (topic->settings.is_tiered() && !topic->internal)
    tiered_topics_[topic->id] = topic;
  else
    tiered_topics_.erase(topic->id);
}

void Tier::take_in(const Topic& topic, std::optional<ShardId> only) {
  for (const PartitionPlacement& partition : topic.partitions)
    if (only ? partition.shard == *only : manifests_.contains(partition.shard)) add_log(partition.id, partition.shard);
}

Tier::Log& Tier::add_log(PartitionId partition, ShardId shard) {
  manifests_.at(shard).partitions.insert(partition);
  Log& log = logs_[partition];
  log.shard = shard;
  return log;
}

void Tier::remove_log(PartitionId partition) {
  manifests_.at(logs_.at(partition).shard).partitions.erase(partition);
  logs_.erase(partition);
  leave_lines(partition);
}

void Tier::follow(const DirectoryChange& changed) {
  const auto is_tiered = [this](const TopicRef& topic) {
    return tiered_topics_.contains(topic->id) || archive_.keeper->has_described(topic->id) ||
           std::ranges::any_of(topic->partitions, [this](const PartitionPlacement& it) { return has(it.id); });
  };
  const bool has_lost_one = std::ranges::any_of(changed.removed, is_tiered);
  for (const TopicRef& topic : changed.removed) {
    tiered_topics_.erase(topic->id);
    archive_.stores.forget_topic(topic->name);
  }
  for (const TopicRef& topic : changed.upserted) {
    if (topic->name == kTierTopic && topic->internal && !folder_) {
      folder_ = topic->id;
      for (auto& [shard, manifest] : manifests_) open_manifest(manifest);
    }
    note_topic(topic);
    if (tiered_topics_.contains(topic->id)) take_in(*topic, std::nullopt);
  }
  if (!has_lost_one && std::ranges::none_of(changed.upserted, is_tiered)) return;
  archive_.keeper->topics_have_changed(has_lost_one);
  if (!knows_topics_) return;
  archive_.keeper->work_if_due(loop().now_ms());
  sweep_later();
}

void Tier::sweep_later() {
  if (is_sweeping_ || sweep_timer_.running()) return;
  const TierSettings& settings = archive_.settings;
  sweep_timer_ = after(std::min({services.settings.storage.retention_check_interval_ms, settings.upload_interval_ms,
                                 settings.describe_interval_ms}),
                       [this] { sweep_now(); });
}

void Tier::sweep_now() {
  if (std::exchange(is_sweeping_, true)) return;
  sweep_timer_.cancel();
  later(0, [this] { sweep_from(PartitionId{0}, {}); });
}

void Tier::sweep_from(PartitionId first, Archive::Holdings holdings) {
  for (std::size_t left = kLogsInTurn; logs_.lower_bound(first) != logs_.end(); --left) {
    if (left == 0)
      return later(0, [this, first, so_far = std::move(holdings)]() mutable { sweep_from(first, std::move(so_far)); });
    auto& [partition, log] = *logs_.lower_bound(first);
    first = PartitionId{partition.value + 1};
    if (!is_loaded(log.shard)) continue;
    const auto place = services.directory.find_partition(partition);
    if (place) consider_upload(partition, log);
    TierFigures::Topic& held = holdings.topics[place ? place->topic->name : ""];
    held.objects += log.extents.all().size();
    held.stored_bytes += log.extents.bytes();
    if (place && place->topic->settings.is_tiered()) held.waiting_bytes += log.waiting_bytes;
    retain(partition, log, place ? place->topic.get() : nullptr);
  }
  // One that has waited too long takes all others along: that makes one object, where each would make its own.
  for (auto& [store, line] : lines_)
    if (std::exchange(line.is_overdue, false)) line.due.merge(line.waiting);
  start_uploads();
  remove_loose();
  if (folder_) archive_.packer->work_if_due(loop().now_ms());
  std::uint64_t records = 0;
  for (const auto& [shard, manifest] : manifests_) records += manifest.records.size();
  tables_.set(logs_.size() * kLogBytes + records * kExtentBytes);
  holdings.loose_objects = loose_.size();
  auto problems = archive_.note_holdings(loop().index().value, std::move(holdings), loop().now_ms());
  const bool has_problems = !problems.empty();
  services.health->stores_have(std::move(problems));
  is_sweeping_ = false;
  const bool keeper_has_work = is_used() && archive_.keeper->work_if_due(loop().now_ms());
  if (keeper_has_work || has_problems || !logs_.empty() || !loose_.empty()) sweep_later();
}

Tier::Log* Tier::find_log(PartitionId partition) {
  const auto at = logs_.find(partition);
  return at == logs_.end() ? nullptr : &at->second;
}
const Tier::Log* Tier::find_log(PartitionId partition) const {
  const auto at = logs_.find(partition);
  return at == logs_.end() ? nullptr : &at->second;
}

std::optional<PartitionId> Tier::partition_of(const objects::ObjectName& name) const {
  const TopicRef topic = services.directory.find(name.topic);
  const PartitionPlacement* partition = topic ? topic->partition(name.partition) : nullptr;
  return partition && is_loaded(partition->shard) ? std::optional(partition->id) : std::nullopt;
}

std::string Tier::topic_name(const TopicId& id) const {
  const TopicRef topic = services.directory.find(id);
  return topic ? topic->name : "";
}

Offset Tier::local_start(PartitionId partition, const Log& log) const {
  return services.log_of(log.shard).state(partition).log_start;
}

Offset Tier::uploaded_end(PartitionId partition, const Log& log) const {
  return log.extents.covered_from(std::max(local_start(partition, log), log.start));
}

Offset Tier::log_start(PartitionId partition, Offset local) const {
  const Log* log = find_log(partition);
  if (!log) return local;
  if (is_doubtful(*log)) return log->start;
  return std::max(log->start, log->extents.empty() ? local : std::min(local, log->extents.all().front().first));
}

std::optional<Offset> Tier::tiered_end(PartitionId partition) const {
  const Log* log = find_log(partition);
  return !log || log->extents.empty() ? std::nullopt : std::optional(log->extents.all().back().end);
}

void Tier::later(std::int64_t delay_ms, Then then) {
  if (delay_ms == 0) return from_outside(std::move(then))();
  loop().after(delay_ms, from_outside(std::move(then)));
}

Tier::Then Tier::from_outside(Then then) {
  outside_[++next_outside_] = std::move(then);
  return [&on = loop(), here = guard([this, number = next_outside_] { outside_.extract(number).mapped()(); })] {
    on.post(here);
  };
}

void Tier::aside(Archive::Work kind, std::function<bool()> work, std::function<void(bool)> then) {
  const auto has_worked = std::make_shared<bool>(false);
  archive_.run(kind, [work = std::move(work), has_worked,
                      done = from_outside([has_worked, then = std::move(then)] { then(*has_worked); })] {
    try {
      *has_worked = work();
    } catch (const std::bad_alloc&) {
      *has_worked = false;
    }
    done();
  });
}

}  // namespace braid::tier
