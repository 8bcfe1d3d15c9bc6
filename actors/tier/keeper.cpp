// Braid, Apache-2.0.
#include "actors/tier/keeper.hpp"

#include "actors/tier/ask_tier.hpp"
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

bool Keeper::has_described(const std::string& store, const TopicId& topic, PartitionIndex partition) const {
  const std::lock_guard lock(mutex_);
  const auto topics = described_.find(store);
  return topics != described_.end() && topics->second.contains(topic) && partition.value < topics->second.at(topic);
}

bool Keeper::work_if_due(std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const bool is_due =
      is_stale_ || now_ms >= next_round_ms_ || is_retiring_ || (has_ahead_objects_ && now_ms >= next_retirement_ms_);
  if (is_due && !is_working_ && now_ms >= not_before_ms_) {
    is_working_ = true;
    archive_.run(Archive::Work::upkeep, [this, now_ms] { work(now_ms); });
  }
  return is_working_ || is_stale_ || is_retiring_ || has_ahead_objects_;
}

void Keeper::work(std::int64_t now_ms) {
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
    // Only then are all holds known.
    for (std::size_t loop = 0; loop < archive_.loops.size(); ++loop)
      look_at_tier(archive_, loop, [](Tier&) { return true; });
    if (archive_.holds() & kCopy) throw StepFailed("the stores may be another cluster's");
    is_described = !describes || describe();
    is_retired = !(archive_.holds() & kDamaged) && retire_ahead_objects(retires);
  } catch (const std::exception& failure) {
    log::debug("tier", "object store maintenance failed: {}", failure.what());
  }
  lock.lock();
  is_stale_ = is_stale_ || !is_described;
  has_ahead_objects_ = has_ahead_objects_ || (retires && !is_retired);
  is_retiring_ = !retiring_.empty();
  if (is_described && is_retired)
    backoff_.reset();
  else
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
  make_folder();
  std::map<std::string, Description> descriptions = describe_topics();
  for (const std::string& store : archive_.stores.names()) descriptions[store];
  describe_groups(descriptions);
  bool has_worked = true;
  for (const auto& [store, description] : descriptions) {
    try {
      write(store, description);
    } catch (const StepFailed&) {
      has_worked = false;
    }
  }
  return has_worked;
}

std::map<std::string, Description> Keeper::describe_topics() {
  const auto [of_node, of_cluster] = look_at_tier(archive_, 0, [](Tier& tier) {
    return std::pair(tier.services.settings.topic_defaults, tier.services.directory.settings());
  });
  std::map<TopicId, std::pair<std::string, Description::Topic>> topics;
  for (std::size_t loop = 0; loop < archive_.loops.size(); ++loop)
    for (PartitionId next{0};;) {
      const auto some = look_at_tier(archive_, loop, [next](Tier& tier) { return tier.describe_from(next); });
      if (some.empty()) break;
      for (const auto& [topic, index, partition] : some) {
        auto& [store, described] = topics[topic->id];
        if (std::ssize(topic->partitions) > described.partition_count) {
          store = archive_.store_of(*topic);
          described = {topic->id, topic->name, static_cast<std::int32_t>(topic->partitions.size()),
                       config_in_force(*topic, of_node, of_cluster->topic_defaults), std::move(described.partitions)};
        }
        if (partition.start.value > 0 || !partition.inherited.empty()) described.partitions[index.value] = partition;
        next = PartitionId{topic->partition(index)->id.value + 1};
      }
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
  for (const GroupCoordinator& coordinator : archive_.coordinators) {
    const auto whom = [coordinator](Tier&) { return coordinator; };
    const auto listed = ask_actor<GroupsListed>(archive_, whom, ListGroups{});
    if (listed.error != kafka::ErrorCode::none) throw StepFailed("the groups are still being loaded");
    for (const ListedGroup& group : listed.groups) {
      const bool is_share_group = group.kind == GroupKind::share;
      const auto fetched =
          ask_actor<OffsetsFetched>(archive_, whom, FetchOffsets{group.group, true, {}, false, is_share_group});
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

void Keeper::write(const std::string& store, const Description& description) {
  const Bytes bytes = description.topics.empty() ? Bytes() : write_description(description);
  if (written_.contains(store) && written_[store] == bytes) return;
  written_.erase(store);
  const SerialName name{make_folder(), SerialName::Kind::catalog, archive_.loops.front()->start_epoch,
                        ++archive_.serial_number};
  if (!bytes.empty()) needed(archive_.stores.put({store}, key_of(name), {&bytes, 1}, true), store);
  {
    const std::lock_guard lock(mutex_);
    described_[store].clear();
    for (const Description::Topic& topic : description.topics) described_[store][topic.id] = topic.partition_count;
  }
  current_[store] = name;
  for (const SerialName& old : list_own(store, SerialName::Kind::catalog))
    // Two stores may be one place.
    if (old < name && std::ranges::none_of(current_, [&old](const auto& it) { return it.second == old; }))
      needed(archive_.stores.remove({store}, key_of(old)), store);
  written_[store] = bytes;
}

/// What is listed now is needless once each partition has uploaded all that it has then. A deposed leader does not
/// have its successor's records, and so leaves its objects alone.
bool Keeper::retire_ahead_objects(bool begins) {
  bool has_worked = true;
  for (const std::string& store : begins ? archive_.stores.names() : std::vector<std::string>()) {
    try {
      if (auto names = list_own(store, SerialName::Kind::ahead); !names.empty()) retiring_[store] = std::move(names);
    } catch (const StepFailed&) {
      has_worked = false;
    }
  }
  if (retiring_.empty()) return has_worked;
  bool is_flushed = true;
  for (std::size_t loop = 0; loop < archive_.loops.size(); ++loop) {
    if (begins) spare_from(look_at_tier(archive_, loop, [](Tier& tier) { return tier.flush(); }));
    is_flushed &= look_at_tier(archive_, loop, [](Tier& tier) { return tier.is_flushed(); });
  }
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

/// No log refers to the object of a round that is under way yet.
void Keeper::spare_from(std::int64_t number) {
  const LeaderEpoch own = archive_.loops.front()->start_epoch;
  for (auto& [store, names] : retiring_)
    std::erase_if(names, [=](const SerialName& name) { return name.epoch == own && name.number >= number; });
}

std::vector<SerialName> Keeper::list_own(const std::string& store, SerialName::Kind kind) {
  std::vector<SerialName> names;
  for (const objects::ListedObject& object :
       needed(archive_.stores.list(store, folder_of(make_folder(), kind)), store)) {
    std::string_view key = object.key;
    if (key.ends_with(objects::kUnfinished)) key.remove_suffix(objects::kUnfinished.size());
    const auto name = objects::parse_serial_key(key);
    if (name && name->epoch <= archive_.loops.front()->start_epoch) names.push_back(*name);
  }
  return names;
}

}  // namespace braid::tier
