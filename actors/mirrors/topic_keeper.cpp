// Braid, Apache-2.0.
#include "actors/mirrors/topic_keeper.hpp"
#include "model/reserved_topics.hpp"

#include <cassert>
#include <cstddef>
#include <string_view>
#include <utility>

namespace braid::mirrors {
namespace {

constexpr std::size_t kMaxTopics = 2000;

/// Settings about replicas and the places of data belong to each cluster.
bool is_followed(std::string_view name) {
  return name != kMirrorSetting && name != "durability" && name != "storage" && name != "min.insync.replicas" &&
         name != "unclean.leader.election.enable" && !name.starts_with("remote.") && !name.starts_with("local.") &&
         !name.ends_with(".replicas");
}

bool is_of_retention(std::string_view name) {
  return name == "retention.ms" || name == "retention.bytes";
}

LocalAdminRequest about_topic(const char* method, const std::string& name, Json body = {}) {
  return {method, {"api", "v1", "topics", name}, {}, std::move(body)};
}

}  // namespace

TopicConfig followed_settings(const TopicConfig& config) {
  TopicConfig followed;
  for (const auto& [name, text] : config)
    if (const auto value = normalize_topic_config(name, text); value && is_followed(name)) followed[name] = *value;
  return followed;
}

bool is_copied(const std::string& topic, const TopicFacts& source, const std::string& mirror) {
  // The registry's own log is copied through its API. A topic that mirrors this cluster would come back.
  return topic != "_schemas" && !is_inventory_topic(topic) && !is_reserved_as(kDeadLetterTopic, topic) &&
         !topic.starts_with("__") && source.mirror() != mirror;
}

TopicKeeper::TopicKeeper(const Definition& definition, TopicRecords records, LocalCluster& local, Copier& copier)
    : definition_(definition), records_(std::move(records)), local_(local), copier_(copier) {}

void TopicKeeper::store(const std::string& name, TopicRecord record) {
  if (!record.is_copying()) copier_.topics.erase(name);
  local_.store(topic_key_prefix(definition_.name) + name, record.json());
  records_[name] = std::move(record);
}

void TopicKeeper::stop(const std::string& name, std::string why) {
  store(name, {records_.at(name).source_id, TopicState::stopped, std::move(why)});
}

void TopicKeeper::stop_diverged_topics() {
  for (const auto& [name, record] : records_)
    if (const auto found = copier_.topics.find(name);
        found != copier_.topics.end() && !found->second.divergence.empty())
      stop(name, found->second.divergence);
}

// -- following --------------------------------------------------------------------------------------------------------

void TopicKeeper::follow(const Topics& of_source, const NamePattern* promoted, std::set<std::string>& problems) {
  const Topics own = local_.list_topics();
  obstacles_.clear();
  for (const auto& [name, record] : records_)
    if (record.state < TopicState::failing_over && !of_source.contains(name))
      obstacles_[name] = "the source has no such topic, or the mirror may not see it";
  for (const auto& [name, source] : of_source) try {
      if (!is_copied(name, source, definition_.name)) continue;
      const auto found = own.find(name);
      follow_topic(name, source, found == own.end() ? nullptr : &found->second, promoted && promoted->matches(name));
    } catch (const Failure& failure) {
      obstacles_[name] = failure.what();
    }
  for (const auto& [name, obstacle] : obstacles_) copier_.topics.erase(name);
  for (const auto& [name, record] : records_)
    if (record.has_missed_tombstones)
      problems.insert("the topic '" + name +
                      "' may have keys that its source has deleted, because the mirror was behind for longer than "
                      "delete.retention.ms; delete the copy to have it copied again");
  problems.merge(std::exchange(problems_, {}));
}

void TopicKeeper::follow_topic(const std::string& name, const TopicFacts& source, const TopicFacts* own,
                               bool is_promoted) {
  const bool is_known = records_.contains(name);
  if (is_known ? records_.at(name).state >= TopicState::failing_over : definition_.is_promoted && !is_promoted) return;
  if (!is_known && records_.size() >= kMaxTopics) throw Failure("a mirror has at most 2,000 topics");
  if (is_known && records_.at(name).state == TopicState::reversing && own) {
    if (!turn_around(name, *own)) follow_topic(name, source, nullptr, false);
    return;
  }
  if (!own) {
    const bool is_promoting = is_known ? records_.at(name).state == TopicState::promoting : is_promoted;
    store(name, {.source_id = source.id,
                 .state = is_promoting ? TopicState::promoting : TopicState::following,
                 .caught_up_ms = time_of_day_ms()});
    TopicConfig config = followed_settings(source.config);
    if (!definition_.follows_deletions)
      std::erase_if(config, [](const auto& each) { return is_of_retention(each.first); });
    // A log in memory would skip offsets after a failover.
    config.insert({{kMirrorSetting, definition_.name}, {"durability", "sync"}, {"storage", "disk"}});
    const Json made = local_.ask({"POST",
                                  {"api", "v1", "topics"},
                                  {},
                                  Json::Object{{"name", name},
                                               {"partitions", source.partitions},
                                               {"config", Json::Object(config.begin(), config.end())}}});
    copier_.topics[name] = {source.id, made.text("id"),
                            std::vector<Copier::Partition>(static_cast<std::size_t>(source.partitions))};
    update_settings(name, source, {made.text("id"), source.partitions, config});
    return;
  }
  if (!is_known && own->mirror() != definition_.name)
    throw Failure("a topic of this name exists here; delete it, or leave it out of the mirror's pattern");
  if (!is_known) store(name, {source.id, is_promoted ? TopicState::promoting : TopicState::following});
  if (!records_.at(name).is_copying()) return;
  if (own->mirror() != definition_.name) return stop(name, "its setting mirror.name was removed or changed here");
  if (records_.at(name).source_id != source.id)
    return stop(name, "the topic was deleted and created again at the source");
  Copier::Topic& copied = copier_.topics[name];
  if (copied.local_id != own->id) copied = {source.id, own->id};
  update_settings(name, source, *own);
  copied.partitions.resize(static_cast<std::size_t>(source.partitions));
  watch_tombstones(name, source);
}

/// The source keeps a tombstone for `delete.retention.ms`. A copy that is further behind than that, and finds records
/// compacted away, may never have seen it.
void TopicKeeper::watch_tombstones(const std::string& name, const TopicFacts& source) {
  constexpr std::int64_t kStoresForEachRetention = 10;
  const auto settings = parse_topic_config(followed_settings(source.config), {});
  if (!settings || !settings->compacts()) return;
  Copier::Topic& topic = copier_.topics.at(name);
  TopicRecord record = records_.at(name);
  const std::int64_t now_ms = time_of_day_ms(), behind_ms = now_ms - record.caught_up_ms;
  const bool has_all = std::ranges::all_of(topic.partitions, &Copier::Partition::has_all);
  const bool misses = std::exchange(topic.has_met_gap, false) && record.caught_up_ms != 0 &&
                      behind_ms > settings->tombstones_stay_ms + 2 * definition_.interval_ms;
  if (record.has_missed_tombstones ||
      (!misses && !(has_all && behind_ms > settings->tombstones_stay_ms / kStoresForEachRetention)))
    return;
  record.has_missed_tombstones = misses;
  record.caught_up_ms = now_ms;
  store(name, std::move(record));
}

bool TopicKeeper::can_delete(const std::string& name, const Json::Member& change) {
  const Json::Object trial{{"config", Json::Object{change}}, {"dry_run", true}};
  return !local_.exchange(about_topic("PATCH", name, trial)).body.text("can_delete").empty();
}

void TopicKeeper::update_settings(const std::string& name, const TopicFacts& source, const TopicFacts& own) {
  if (own.partitions > source.partitions) throw Failure("it has more partitions here than at the source");
  const TopicConfig wanted = followed_settings(source.config), present = followed_settings(own.config);
  if (own.partitions < source.partitions)
    local_.ask(about_topic("PATCH", name, Json::Object{{"partitions", source.partitions}}));
  TopicRecord record = records_.at(name);
  const auto value_in = [](const TopicConfig& config, const std::string& setting) {
    return config.contains(setting) ? Json(config.at(setting)) : Json();
  };
  TopicConfig retention = record.copied_retention.value_or(present), all = wanted;
  std::erase_if(retention, [](const auto& each) { return !is_of_retention(each.first); });
  all.insert(present.begin(), present.end());
  Json::Object changes;
  bool has_own_retention = false;
  for (const auto& [setting, any] : all) {
    const Json::Member change{setting, value_in(wanted, setting)};
    const Json now = value_in(present, setting);
    const bool is_own =
        is_of_retention(setting) && now != Json() && now != value_in(retention, setting) && now != change.second;
    has_own_retention |= is_own;
    if (is_own || (now != change.second && !definition_.follows_deletions && can_delete(name, change))) continue;
    if (now != change.second) changes.push_back(change);
    if (is_of_retention(setting))
      wanted.contains(setting) ? void(retention[setting] = wanted.at(setting)) : void(retention.erase(setting));
  }
  if (!changes.empty()) {
    const JsonApi::Answer answer = local_.exchange(about_topic("PATCH", name, Json::Object{{"config", changes}}));
    if (answer.status >= 500) throw Failure("its settings here: " + answer.reason());
    if (!answer.is_done())
      return void(problems_.insert("the settings of '" + name + "' are not copied: " + answer.reason()));
  }
  if (std::exchange(record.copied_retention, retention) != retention) store(name, std::move(record));
  if (definition_.follows_deletions && !has_own_retention) copier_.trim(name);
}

// -- changing the direction -------------------------------------------------------------------------------------------

void TopicKeeper::set_mirror(const std::string& name, std::int32_t partitions, bool is_mirror) {
  local_.ask(about_topic(
      "PATCH", name,
      Json::Object{{"config", Json::Object{{kMirrorSetting, is_mirror ? Json(definition_.name) : Json()}}}}));
  for (std::int32_t partition = 0, tries = 0; partition < partitions; ++partition)
    for (; local_.is_mirror(name, partition) != is_mirror; local_.pause(50))
      if (++tries == 200) throw Failure("a leader of '" + name + "' has not learned of the change");
}

Offsets TopicKeeper::ends_of(const std::string& name, std::int32_t partitions) {
  Offsets ends;
  ends.reserve(static_cast<std::size_t>(partitions));
  for (std::int32_t partition = 0; partition < partitions; ++partition)
    ends.push_back(local_.describe(name, partition).end.value);
  return ends;
}

bool TopicKeeper::turn_around(const std::string& name, const TopicFacts& own) {
  const TopicRecord record = records_.at(name);
  set_mirror(name, own.partitions, true);
  if (ends_of(name, own.partitions) != record.ends) {
    stop(
        name,
        "it got more records after the reversal was confirmed, and is read-only now; run `braid mirror reverse` again");
    return true;
  }
  if (record.is_copied_again)
    local_.ask(about_topic("DELETE", name));
  else
    store(name, {record.source_id});
  return !record.is_copied_again;
}

void TopicKeeper::open_ordered_topics() {
  for (const auto& [name, record] : records_)
    if (record.state == TopicState::failing_over || record.state == TopicState::opening) open_for_writing(name);
}

void TopicKeeper::open_for_writing(const std::string& name) {
  TopicRecord record = records_.at(name);
  const JsonApi::Answer found = local_.exchange(about_topic("GET", name));
  if (!found.is_done() && found.status != 404) throw Failure("the topic '" + name + "' here: " + found.reason());
  const auto partitions = static_cast<std::int32_t>(found.body.items("partitions").size());
  if (record.state != TopicState::opening) {
    record.state = TopicState::opening;
    // A copy that has diverged has no known part in common with its source.
    if (!record.error.empty()) record.source_id.clear();
    record.ends = ends_of(name, partitions);
    if (records_.at(name).state == TopicState::promoting) record.source_ends = record.ends;
    store(name, record);
  }
  assert(records_.at(name).state == TopicState::opening && "its last offsets are stored before clients can write");
  if (partitions > 0) set_mirror(name, partitions, false);
  // No coordinator here knows the source's transactions, so nothing else would end them.
  for (std::int32_t partition = 0; partition < partitions; ++partition)
    for (const ProducerDescription& producer : local_.open_transactions(name, partition)) {
      if ((producer.id.value & kCopiedProducerBit) == 0) continue;
      local_.abort(name, partition, producer);
      ++record.aborted_transactions;
    }
  record.state = TopicState::promoted;
  record.error.clear();
  store(name, std::move(record));
}

}  // namespace braid::mirrors
