// Braid, Apache-2.0.
//
// `braid restore --store`: a running cluster takes over what a lost one has left in a store. No record is copied:
// topics are made with their old ids, manifests name the old objects, and logs go on behind them. Each step may be
// done twice, and the old description goes last, so a restore that broke off is simply begun again.
#include "actors/groups/coordinator_of.hpp"
#include "actors/tier/ask_tier.hpp"
#include "actors/tier/census.hpp"
#include "actors/tier/keeper.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

using objects::Description;
using objects::SerialName;

/// A log is brought to its end in one turn, 2^30 offsets at a time.
constexpr Offset kLastOffset{std::int64_t{1} << 46};

/// Of transactions whose end the store has not heard of nothing counts.
void note_aborted(const std::map<Offset, Bytes>& batches, Offset end, objects::ObjectWriter& writer) {
  std::map<ProducerId, Offset> open;
  for (const auto& [behind, batch] : batches) {
    const BatchHeader header = *read_batch_header(batch);
    if (!header.is_transactional()) continue;
    const Offset first = open.try_emplace(header.producer_id, header.base_offset).first->second;
    if (!header.is_control()) continue;
    if (decode_marker(batch) == Marker::abort) writer.note_aborted({header.producer_id, first, header.base_offset});
    open.erase(header.producer_id);
  }
  for (const auto& [producer, first] : open) writer.note_aborted({producer, first, end});
}

class Restore {
 public:
  Restore(Archive& archive, std::string store) : archive_(archive), store_(std::move(store)) {}

  Json run(const std::string& folder, bool is_dry_run) {
    auto listed = needed(archive_.stores.list(store_, ""), store_);
    std::ranges::sort(listed, {}, &objects::ListedObject::key);
    read_description(listed, folder);
    take_objects(store_, listed);
    for (const std::string& store : archive_.stores.names())
      if (store != store_) take_objects(store, needed(archive_.stores.list(store, ""), store));
    for (auto& [key, log] : logs_) chain(log);
    read_ahead_objects(listed);
    for (auto& [key, log] : logs_) log.ahead.erase(log.ahead.begin(), log.ahead.upper_bound(log.tiered_end()));
    for (const Description::Topic& topic : description_.topics) refuse_if_taken(topic);
    for (const auto& [key, log] : logs_)
      if (log.end() > kLastOffset) throw StepFailed("the store has an offset that no log reaches");
    Json report = make_report(is_dry_run);
    if (is_dry_run) return report;
    archive_.keeper->make_folder();
    if (take_census(archive_).holds & kCopy)
      throw StepFailed("this cluster was started from a backup, and owns no objects");
    // A pack of which some sections are restored would else be taken for mostly dead.
    set_hold(archive_, kInheriting, true);
    for (const Description::Topic& topic : description_.topics) restore_topic(topic);
    for (const Description::Group& group : description_.groups) restore_group(group);
    if (!archive_.keeper->describe())
      throw StepFailed("everything is restored, but a store did not accept the new description");
    for (const auto& [address, is_needed] : packs_)
      if (!is_needed) needless_.push_back(address);
    std::ranges::sort(serial_names_);  // the newest description last
    for (const SerialName& name : serial_names_) needless_.emplace_back(store_, key_of(name));
    for (const auto& [store, key] : needless_) needed(archive_.stores.remove({store}, key), store);
    set_hold(archive_, kInheriting, false);
    log::info("tier", {{"store", store_}}, "{} topics and {} groups of the cluster {} are restored",
              description_.topics.size(), description_.groups.size(), description_.cluster_id);
    return report;
  }

 private:
  struct Log {
    Description::Partition described = {};
    std::vector<Extent> extents = {};
    std::map<Offset, Bytes> ahead = {};  ///< batches behind the last of them, by their ends

    Offset tiered_end() const { return extents.empty() ? described.start : extents.back().end; }
    Offset end() const { return ahead.empty() ? tiered_end() : ahead.rbegin()->first; }
  };

  Bytes get(const objects::ListedObject& object) const {
    return object.bytes == 0 ? Bytes() : needed(archive_.stores.get({store_}, object.key, 0, object.bytes), store_);
  }

  void read_description(const std::vector<objects::ListedObject>& listed, const std::string& wanted) {
    const auto own = look_at_tier(archive_, 0, [](Tier& tier) { return tier.folder(); });
    std::map<objects::Folder, objects::ListedObject> newest;
    for (const objects::ListedObject& object : listed)
      if (const auto name = objects::parse_serial_key(object.key);
          name && name->kind == SerialName::Kind::catalog && name->folder != own &&
          objects::hex_of(name->folder).starts_with(wanted) && newest[name->folder].key < object.key)
        newest[name->folder] = object;
    if (newest.empty()) throw StepFailed("no other cluster has described its topics there");
    std::string choices;
    for (const auto& [folder, object] : newest) {
      auto description = objects::read_description(get(object));
      if (!description && newest.size() == 1) throw StepFailed(object.key + " is damaged, or of a later version");
      description_ = std::move(description).value_or(Description{"unknown"});
      folder_ = folder;
      choices += fmt::format("; {} (cluster {}, {} topics)", objects::hex_of(folder), description_.cluster_id,
                             description_.topics.size());
    }
    if (newest.size() > 1) throw StepFailed("several clusters have a folder there; select one with --folder" + choices);
    for (const Description::Topic& topic : description_.topics) {
      partition_counts_[topic.id] = topic.partition_count;
      for (const auto& [index, partition] : topic.partitions)
        if (Log* log = find_log(topic.id, PartitionIndex(index))) {
          log->described = partition;
          for (const auto& [folder, end] : partition.inherited) ancestors_.insert(folder);
        }
    }
  }

  /// Null when it is of no topic that is described.
  Log* find_log(const TopicId& topic, PartitionIndex index) {
    const auto count = partition_counts_.find(topic);
    return count != partition_counts_.end() && index.value >= 0 && index.value < count->second ? &logs_[{topic, index}]
                                                                                               : nullptr;
  }

  void take_objects(const std::string& store, const std::vector<objects::ListedObject>& listed) {
    for (const objects::ListedObject& object : listed) {
      // What two stores list is one object under two names, or a copy: the second is not needless for that.
      if (!taken_.insert(object.key).second) continue;
      if (const auto name = objects::parse_object_key(object.key); name && object.bytes >= name->index_bytes)
        take_extent({*name, store, object.bytes});
      const auto pack = objects::parse_pack_key(object.key);
      if (!pack || (pack->folder != folder_ && !ancestors_.contains(pack->folder))) continue;
      const auto sections = fetch_pack_table(archive_, store, *pack, object.bytes);
      if (!sections) throw StepFailed(object.key + " is damaged; remove it to continue without its records");
      packs_[{store, object.key}] = pack->folder != folder_;
      for (const Extent& section : *sections) take_extent(section);
    }
  }

  void take_extent(const Extent& extent) {
    Log* log = find_log(extent.topic, extent.partition);
    if (!log) return;
    const auto inherited = log->described.inherited.find(extent.object_folder());
    if (extent.object_folder() == folder_ ||
        (inherited != log->described.inherited.end() && extent.end <= inherited->second))
      log->extents.push_back(extent);
  }

  /// Objects have committed records only, so it does not matter whether a manifest ever had them.
  void chain(Log& log) {
    std::ranges::sort(log.extents, {}, [](const Extent& it) { return std::pair(it.first, -it.end.value); });
    for (Extent& extent : std::exchange(log.extents, {}))
      if (extent.end > log.tiered_end()) {
        if (extent.pack) packs_[{extent.store, extent.object_key()}] = true;
        log.extents.push_back(std::move(extent));
      } else if (!extent.pack) {
        needless_.emplace_back(extent.store, key_of(extent));
      }
  }

  void read_ahead_objects(const std::vector<objects::ListedObject>& listed) {
    for (const objects::ListedObject& object : listed) {
      const auto name = objects::parse_serial_key(object.key);
      if (!name || name->folder != folder_) continue;
      serial_names_.push_back(*name);
      if (name->kind != SerialName::Kind::ahead) continue;
      const auto pieces = objects::read_ahead_object(get(object));
      if (!pieces) throw StepFailed(object.key + " is damaged; remove it to continue without its records");
      for (const objects::AheadPiece& piece : *pieces) {
        Log* log = find_log(piece.topic, piece.partition);
        for (BatchSequence each(piece.batches); log && each.next();)
          take_ahead_batch(*log, each.header(), each.batch());
      }
    }
  }

  /// In the order in which they were written. One that was not appended where it was planned, and all behind it, gave
  /// their offsets to others.
  static void take_ahead_batch(Log& log, const BatchHeader& header, const Bytes& batch) {
    if (const auto same = log.ahead.find(header.next_offset()); same != log.ahead.end() && same->second == batch)
      return;
    log.ahead.erase(log.ahead.upper_bound(header.base_offset), log.ahead.end());
    log.ahead[header.next_offset()] = Bytes::copy(batch.view());
  }

  TopicRef find_topic(const std::string& name) const {
    return look_at_tier(archive_, 0, [name](Tier& tier) { return tier.services.directory.find(name); });
  }

  void refuse_if_taken(const Description::Topic& topic) const {
    if (const TopicRef there = find_topic(topic.name); there && there->id != topic.id)
      throw StepFailed("this cluster has another topic '" + topic.name + "' already");
  }

  Json make_report(bool is_dry_run) const {
    Json::Array topics;
    for (const Description::Topic& topic : description_.topics) {
      std::int64_t offsets = 0, count = 0, bytes = 0;
      for (auto at = logs_.lower_bound({topic.id, {}}); at != logs_.end() && at->first.first == topic.id; ++at) {
        const Log& log = at->second;
        offsets += log.end().value -
                   std::max(log.described.start, log.extents.empty() ? Offset{0} : log.extents.front().first).value;
        count += std::ssize(log.extents);
        for (const Extent& extent : log.extents) bytes += static_cast<std::int64_t>(extent.bytes);
      }
      topics.push_back(Json::Object{{"topic", topic.name},
                                    {"partitions", topic.partition_count},
                                    {"offsets", offsets},
                                    {"objects", count},
                                    {"bytes", bytes}});
    }
    return Json::Object{{"cluster_id", description_.cluster_id},
                        {"folder", objects::hex_of(folder_)},
                        {"restored", !is_dry_run},
                        {"groups", std::int64_t{std::ssize(description_.groups)}},
                        {"topics", std::move(topics)}};
  }

  /// Defaults that came after the topic may be at odds with what it was made with. Each way out keeps more, not less.
  static TopicConfig without_conflicts(TopicConfig config) {
    const auto settings = parse_topic_config(config, {});
    if (!settings || topic_config_conflict(config).empty()) return config;
    if (settings->is_tiered()) config["cleanup.policy"] = settings->deletes_old() ? "delete" : "";
    if (settings->durability == Durability::memory) config["durability"] = "sync";
    if (settings->storage == TopicStorage::object) config.erase("remote.log.copy.disable");
    if (settings->min_compaction_lag_ms > settings->max_compaction_lag_ms)
      config["max.compaction.lag.ms"] = std::to_string(settings->min_compaction_lag_ms);
    return config;
  }

  void restore_topic(const Description::Topic& described) {
    NewTopic wanted{
        described.name, described.id, described.partition_count, without_conflicts(described.config), false, {}};
    wanted.config["remote.storage.name"] = store_;
    const auto made = ask_actor<TopicsApplied>(
        archive_, [](Tier& tier) { return tier.services.catalog; }, CreateTopics{{wanted}});
    const TopicRef topic = find_topic(described.name);
    if (!topic || topic->id != described.id)
      throw StepFailed("the topic '" + described.name +
                       "' cannot be created: " + (made.topics.empty() ? made.reason : made.topics.front().reason));
    for (auto at = logs_.lower_bound({topic->id, {}}); at != logs_.end() && at->first.first == topic->id; ++at) {
      if (!at->second.ahead.empty()) upload_ahead_batches(*topic, at->first.second, at->second);
      if (const PartitionPlacement* partition = topic->partition(at->first.second))
        inherit(*topic, *partition, at->second);
    }
  }

  /// Into the old folder, where the next try would find it as one of the log's.
  void upload_ahead_batches(const Topic& topic, PartitionIndex index, Log& log) {
    objects::ObjectWriter writer;
    for (const auto& [behind, batch] : log.ahead) writer.add(*read_batch_header(batch), batch);
    note_aborted(log.ahead, log.end(), writer);
    const Timestamp now = look_at_tier(archive_, 0, [](Tier& tier) { return tier.loop().wall_clock(); });
    Extent extent{{folder_, topic.id, index, log.tiered_end(), log.end(), {}, now}, store_};
    const std::vector<Bytes> parts = writer.finish(extent);
    extent.bytes = writer.bytes() + extent.index_bytes;
    needed(archive_.stores.put({store_, topic.name}, key_of(extent), parts, true), store_);
    log.extents.push_back(std::move(extent));
    log.ahead.clear();
  }

  void inherit(const Topic& topic, const PartitionPlacement& partition, const Log& log) {
    for (std::size_t done = 0; done == 0 || done < log.extents.size(); done += Tier::kChangesAtOnce) {
      const auto some = std::span(log.extents).subspan(done, std::min(Tier::kChangesAtOnce, log.extents.size() - done));
      const Inherit request{partition.id, log.described.start, log.end(), {some.begin(), some.end()}};
      if (!ask_shard(archive_, partition.shard, request).is_taken)
        throw StepFailed("the topic '" + topic.name + "' has been written to before it was restored");
    }
  }

  /// A group may have read more than was uploaded. What is written there from now on is new to it.
  void restore_group(const Description::Group& group) {
    CommitOffsets commit;
    commit.group = group.name;
    commit.of_share_group = group.is_share_group;
    for (const Description::Position& position : group.positions) {
      const TopicRef topic = find_topic(position.topic);
      const Log* log = topic ? find_log(topic->id, PartitionIndex(position.partition)) : nullptr;
      if (!log) continue;
      CommittedOffset& offset =
          commit.offsets.emplace_back(OffsetKey{position.topic, position.partition}, CommittedOffset{}).second;
      offset.offset = std::min(position.offset, log->end());
      offset.metadata = position.metadata;
      offset.topic_id = topic->id;
      offset.committed = look_at_tier(archive_, 0, [](Tier& tier) { return tier.loop().wall_clock(); });
    }
    const auto whom = [all = archive_.coordinators, name = group.name](Tier& tier) {
      return coordinator_of(tier.services, all, name).value_or(all.front());
    };
    for (const kafka::ErrorCode error : ask_actor<OffsetsCommitted>(archive_, whom, commit).errors)
      if (error != kafka::ErrorCode::none)
        throw StepFailed(
            fmt::format("the offsets of group '{}' cannot be restored (Kafka error {}); check that it has no members",
                        group.name, static_cast<int>(error)));
  }

  Archive& archive_;
  const std::string store_;
  objects::Folder folder_;
  Description description_;
  std::map<TopicId, std::int32_t> partition_counts_;
  std::map<std::pair<TopicId, PartitionIndex>, Log> logs_;
  std::set<std::string> taken_;  ///< keys
  std::set<objects::Folder> ancestors_;
  std::map<std::pair<std::string, std::string>, bool> packs_;  ///< by store and key: whether it is needed
  std::vector<SerialName> serial_names_;
  std::vector<std::pair<std::string, std::string>> needless_;  ///< store and key
};

}  // namespace

Report Archive::restore(const std::string& store, const std::string& folder, bool is_dry_run) {
  Report report = Json();
  is_restoring = !is_dry_run;
  try {
    report = Restore(*this, store).run(folder, is_dry_run);
  } catch (const std::exception& failure) {
    report = Unexpected{std::string(failure.what())};
  }
  is_restoring = false;
  return report;
}

}  // namespace braid::tier
