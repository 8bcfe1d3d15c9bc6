// Braid, Apache-2.0.
#include "actors/tier/keeper.hpp"

#include "actors/tier/ask_tier.hpp"
#include "actors/tier/census.hpp"
#include "model/internal_topics.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

using objects::Description;
using objects::SerialName;

/// A restore reads all that was written ahead since.
constexpr std::int64_t kRetireEveryMs = 300'000;

/// The cluster that it is restored in has other defaults, and must not delete by those.
TopicConfig config_in_force(const Topic& topic, const TopicDefaults& of_node, const TopicConfig& of_cluster) {
  TopicConfig config;
  for (const TopicConfigEntry& entry : describe_topic_config(topic.config, of_node, of_cluster))
    if (entry.source() != ConfigSource::built_in || entry.info->name.starts_with("retention."))
      config[std::string(entry.info->name)] = entry.value;
  return config;
}

}  // namespace

void Keeper::topics_have_changed(bool has_lost_one) {
  const std::lock_guard lock(mutex_);
  is_stale_ = true;
  if (has_lost_one) next_retirement_ms_ = 0;
}

void Keeper::note_ahead_object() {
  const std::lock_guard lock(mutex_);
  has_ahead_objects_ = true;
}

bool Keeper::may_upload(const std::string& store, const TopicId& topic, PartitionIndex partition) {
  const std::lock_guard lock(mutex_);
  const auto topics = described_.find(store);
  if (topics != described_.end() && topics->second.contains(topic) && partition.value < topics->second.at(topic))
    return true;
  lacks_description_ = true;
  return false;
}

bool Keeper::has_described(const TopicId& topic) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(described_, [&topic](const auto& store) { return store.second.contains(topic); });
}

DescribedTopics Keeper::described() const {
  const std::lock_guard lock(mutex_);
  return {described_};
}

bool Keeper::work_if_due(std::int64_t now_ms) {
  const std::optional<LeaderEpoch> epoch = archive_.inventory.epoch_of(ShardId{0});
  const std::lock_guard lock(mutex_);
  if (std::exchange(epoch_, epoch) != epoch) {
    is_stale_ = has_ahead_objects_ = true;
    not_before_ms_ = next_retirement_ms_ = 0;
  }
  if (!epoch) {
    if ((is_stale_ || lacks_description_ || now_ms >= next_round_ms_) && !std::exchange(is_working_, true))
      archive_.run(Archive::Work::upkeep, [this, now_ms] { ask_for_described(now_ms); });
    return false;
  }
  has_ahead_objects_ |= expects_ahead_objects_;
  const bool is_due =
      is_stale_ || now_ms >= next_round_ms_ || is_retiring_ || (has_ahead_objects_ && now_ms >= next_retirement_ms_);
  if (is_due && !is_working_ && now_ms >= not_before_ms_) {
    is_working_ = true;
    archive_.run(Archive::Work::upkeep, [this, epoch, now_ms] { work(*epoch, now_ms); });
  }
  const bool has_topics = std::ranges::any_of(described_, [](const auto& store) { return !store.second.empty(); });
  return is_working_ || is_stale_ || is_retiring_ || has_ahead_objects_ || has_topics;
}

void Keeper::ask_for_described(std::int64_t now_ms) {
  std::unique_lock lock(mutex_);
  next_round_ms_ = now_ms + archive_.settings.describe_interval_ms;
  is_stale_ = lacks_description_ = false;
  lock.unlock();
  DescribedTopics found;
  try {
    if (look_at_tier(archive_, 0, [](Tier& tier) { return tier.folder().has_value(); }))
      found = ask_shard(archive_, ShardId{0}, FindDescribed{});
  } catch (const std::exception& failure) {
    log::debug("tier", "it is not known which topics the object stores have descriptions of: {}", failure.what());
  }
  lock.lock();
  // A new leader of shard 0 leaves out the stores that it has not written to yet.
  for (auto& [store, topics] : found.by_store) described_[store] = std::move(topics);
  is_working_ = false;
}

void Keeper::work(LeaderEpoch epoch, std::int64_t now_ms) {
  std::unique_lock lock(mutex_);
  const bool describes = is_stale_ || now_ms >= next_round_ms_;
  const bool retires = !is_retiring_ && has_ahead_objects_ && now_ms >= next_retirement_ms_;
  if (describes) next_round_ms_ = now_ms + archive_.settings.describe_interval_ms;
  if (retires) next_retirement_ms_ = now_ms + std::min(kRetireEveryMs, archive_.settings.upload_interval_ms);
  if (retires) has_ahead_objects_ = false;
  is_stale_ = false;
  lock.unlock();
  bool is_described = false, is_retired = false;
  try {
    make_folder();
    const unsigned holds = take_census(archive_).holds;
    if (holds & kCopy) throw StepFailed("the stores may be another cluster's");
    is_described = !describes || describe();
    is_retired = !(holds & kDamaged) && retire_ahead_objects(retires);
  } catch (const std::exception& failure) {
    log::debug("tier", "object store maintenance failed: {}", failure.what());
  }
  lock.lock();
  is_stale_ = is_stale_ || !is_described;
  has_ahead_objects_ = has_ahead_objects_ || (retires && !is_retired);
  is_retiring_ = !retiring_.empty();
  if (is_described && is_retired)
    backoff_.reset();
  else if (epoch_ == epoch)
    not_before_ms_ = now_ms + backoff_.failed(now_ms, static_cast<std::uint64_t>(now_ms));
  is_working_ = false;
}

objects::Folder Keeper::make_folder() {
  const auto find_folder = [this] {
    return look_at_tier(archive_, archive_.loops.size() - 1, [](Tier& tier) { return tier.folder(); });
  };
  if (const auto folder = find_folder()) return *folder;
  const std::size_t shards = archive_.loops.front()->shard_homes.size();
  const TopicConfig forever{{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"durability", "sync"}};
  NewTopic manifests{std::string(kTierTopic), {}, static_cast<std::int32_t>(shards), forever, true, {}};
  for (std::uint32_t shard = 0; shard < shards; ++shard) manifests.placement.emplace_back(shard);
  const auto made = ask_actor<TopicsApplied>(
      archive_, [](Tier& tier) { return tier.services.catalog; }, CreateTopics{{manifests}});
  if (const auto folder = find_folder()) return *folder;
  StoreError error{made.topics.empty() ? made.reason : made.topics.front().reason};
  if (!made.topics.empty() && made.topics.front().error == Errc::topic_exists)
    error.text += ", made by a client through an older node: delete it";
  for (const std::string& store : archive_.stores.names())
    archive_.stores.note_outcome(store, "has no manifests", &error);
  throw StepFailed("the manifests cannot be created: " + error.text);
}

bool Keeper::describe() {
  const std::lock_guard only_one(describing_);
  const std::optional<LeaderEpoch> epoch = archive_.inventory.epoch_of(ShardId{0});
  if (!epoch) throw StepFailed("this node no longer leads shard 0");
  if (std::exchange(written_in_, *epoch) != *epoch) written_.clear();
  make_folder();
  std::map<std::string, Description> descriptions = describe_topics();
  for (const std::string& store : archive_.stores.names()) descriptions[store];
  describe_groups(descriptions);
  bool has_worked = true;
  for (const auto& [store, description] : descriptions) {
    try {
      write(store, description, *epoch);
    } catch (const StepFailed&) {
      has_worked = false;
    }
  }
  return has_worked;
}

std::vector<DescribedLog> Keeper::describe_logs() {
  const std::vector<ShardId> shards = all_shards(archive_);
  std::vector<LogsDescribed> parts = ask_shards(archive_, shards, DescribeLogs{});
  std::vector<DescribedLog> logs;
  for (std::size_t i = 0; i < shards.size(); ++i)
    for (LogsDescribed& part = parts[i]; !part.logs.empty();) {
      std::ranges::move(std::exchange(part.logs, {}), std::back_inserter(logs));
      if (!part.is_last) part = ask_shard(archive_, shards[i], DescribeLogs{PartitionId{logs.back().id.value + 1}});
    }
  return logs;
}

std::map<std::string, Description> Keeper::describe_topics() {
  const std::vector<DescribedLog> logs = describe_logs();
  std::set<TopicId> with_logs;
  for (const DescribedLog& log : logs) with_logs.insert(log.topic);
  // Another node may not have heard of a new topic yet, and a topic that is no longer tiered may still have objects.
  const auto [known, of_node, of_cluster, is_replicated] = look_at_tier(archive_, 0, [with_logs](Tier& tier) {
    std::map<TopicId, TopicRef> all = tier.tiered_topics();
    for (const TopicId& id : with_logs)
      if (TopicRef topic = tier.services.directory.find(id)) all[id] = std::move(topic);
    return std::tuple(std::move(all), tier.services.settings.topic_defaults, tier.services.directory.settings(),
                      tier.services.is_replicated());
  });
  bool writes_ahead = std::ranges::any_of(logs, &DescribedLog::has_references);
  std::map<TopicId, std::pair<std::string, Description::Topic>> topics;
  for (const auto& [id, topic] : known) {
    writes_ahead |= topic->settings.storage == TopicStorage::object;
    topics[id] = {archive_.store_of(*topic),
                  {id, topic->name, static_cast<std::int32_t>(topic->partitions.size()),
                   config_in_force(*topic, of_node, of_cluster->topic_defaults)}};
  }
  for (const DescribedLog& log : logs) {
    const auto topic = topics.find(log.topic);
    if (topic == topics.end() || log.index.value >= topic->second.second.partition_count) continue;
    if (log.partition.start.value > 0 || !log.partition.inherited.empty())
      topic->second.second.partitions[log.index.value] = log.partition;
  }
  {
    const std::lock_guard lock(mutex_);
    has_ahead_objects_ |= std::exchange(expects_ahead_objects_, writes_ahead && is_replicated);
  }
  std::map<std::string, Description> descriptions;
  for (auto& [id, topic] : topics) {
    descriptions[topic.first].cluster_id = archive_.loops.front()->cluster_id;
    descriptions[topic.first].topics.push_back(std::move(topic.second));
  }
  return descriptions;
}

void Keeper::describe_groups(std::map<std::string, Description>& descriptions) {
  std::map<std::string_view, std::string_view> store_of;
  for (const auto& [store, description] : descriptions)
    for (const Description::Topic& topic : description.topics) store_of[topic.name] = store;
  if (store_of.empty()) return;
  std::map<std::string_view, std::map<std::string, Description::Group>> groups;
  const TopicRef offsets =
      look_at_tier(archive_, 0, [](Tier& tier) { return tier.services.directory.find(kOffsetsTopic); });
  std::set<ShardId> shards;
  if (offsets)
    for (const PartitionPlacement& partition : offsets->partitions) shards.insert(partition.shard);
  for (const ShardId shard : shards) {
    const GroupCoordinator& coordinator = archive_.coordinators[archive_.loops.front()->loop_of(shard)];
    const auto whom = [coordinator](Tier&) { return coordinator; };
    const auto listed = ask_actor<GroupsListed>(archive_, whom, ListGroups{shard});
    if (listed.error != kafka::ErrorCode::none) throw StepFailed("the groups are still being loaded");
    for (const ListedGroup& group : listed.groups) {
      const bool is_share_group = group.kind == GroupKind::share;
      const auto fetched =
          ask_actor<OffsetsFetched>(archive_, whom, FetchOffsets{group.group, true, {}, false, is_share_group});
      if (fetched.error == kafka::ErrorCode::coordinator_not_available ||
          fetched.error == kafka::ErrorCode::coordinator_load_in_progress)
        throw StepFailed("a group's coordinator has moved");
      for (const auto& [key, committed] : fetched.offsets)
        if (store_of.contains(key.topic) && committed.offset.value >= 0)
          groups[store_of[key.topic]]
              .try_emplace(group.group, Description::Group{group.group, is_share_group})
              .first->second.positions.push_back({key.topic, key.partition, committed.offset, committed.metadata});
    }
  }
  for (auto& [store, description] : descriptions)
    for (auto& [name, group] : groups[store]) description.groups.push_back(std::move(group));
}

void Keeper::write(const std::string& store, const Description& description, LeaderEpoch epoch) {
  const Bytes bytes = description.topics.empty() ? Bytes() : write_description(description);
  if (written_.contains(store) && written_[store] == bytes) return;
  written_.erase(store);
  const SerialName name{make_folder(), SerialName::Kind::catalog, epoch, ++archive_.serial_number};
  if (!bytes.empty()) needed(archive_.stores.put({store}, key_of(name), {&bytes, 1}, true), store);
  {
    const std::lock_guard lock(mutex_);
    described_[store].clear();
    for (const Description::Topic& topic : description.topics) described_[store][topic.id] = topic.partition_count;
  }
  current_[store] = name;
  for (const SerialName& old : list_own(store, SerialName::Kind::catalog, epoch))
    // Two stores may be one place.
    if (old < name && std::ranges::none_of(current_, [&old](const auto& it) { return it.second == old; }))
      needed(archive_.stores.remove({store}, key_of(old)), store);
  written_[store] = bytes;
}

/// What is listed now is needless once the leader of each shard has uploaded all that it has afterwards.
bool Keeper::retire_ahead_objects(bool begins) {
  const auto [epoch, mark] =
      look_at_tier(archive_, 0, [](Tier& tier) { return std::pair(tier.ahead_epoch(), tier.loop().random() | 1); });
  if (begins) flush_mark_ = mark;
  bool has_worked = true;
  for (const std::string& store : begins ? archive_.stores.names() : std::vector<std::string>()) {
    try {
      if (auto names = list_own(store, SerialName::Kind::ahead, epoch); !names.empty())
        retiring_[store] = std::move(names);
    } catch (const StepFailed&) {
      has_worked = false;
    }
  }
  if (retiring_.empty()) return has_worked;
  confirm_leaders(archive_);
  bool is_flushed = true;
  std::set<SerialName> under_way;
  for (const AheadFlushed& shard : ask_shards(archive_, all_shards(archive_), FlushAhead{flush_mark_})) {
    is_flushed &= shard.is_flushed;
    under_way.insert(shard.under_way.begin(), shard.under_way.end());
  }
  // No log refers to the object of such a round yet.
  for (auto& [store, names] : retiring_)
    std::erase_if(names, [&under_way](const SerialName& name) { return under_way.contains(name); });
  if (!is_flushed) return has_worked;
  for (auto& [store, names] : retiring_) {
    // The oldest first: to a restore a later one takes back what an earlier one has planned in vain.
    std::ranges::sort(names, std::greater());
    while (!names.empty() && archive_.stores.remove({store}, key_of(names.back()))) {
      names.pop_back();
      describe_if_stale();
    }
  }
  std::erase_if(retiring_, [](const auto& it) { return it.second.empty(); });
  return has_worked && retiring_.empty();
}

/// A new topic takes no write until then, and deletions may go on for a minute.
void Keeper::describe_if_stale() {
  if (const std::lock_guard lock(mutex_); !std::exchange(is_stale_, false)) return;
  bool is_described = false;
  try {
    is_described = describe();
  } catch (const StepFailed&) {
  }
  // Not again behind each deletion: another store may be away.
  if (const std::lock_guard lock(mutex_); !is_described) next_round_ms_ = 0;
}

std::vector<SerialName> Keeper::list_own(const std::string& store, SerialName::Kind kind, LeaderEpoch epoch) {
  std::vector<SerialName> names;
  for (const objects::ListedObject& object :
       needed(archive_.stores.list(store, folder_of(make_folder(), kind)), store)) {
    std::string_view key = object.key;
    if (key.ends_with(objects::kUnfinished)) key.remove_suffix(objects::kUnfinished.size());
    const auto name = objects::parse_serial_key(key);
    if (name && name->epoch <= epoch) names.push_back(*name);
  }
  return names;
}

}  // namespace braid::tier
