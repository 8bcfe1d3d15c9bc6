// Braid, Apache-2.0.
#include "actors/mqtt_bridge/bridged_logs.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codecs/link/filters.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/murmur2.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {
namespace {

bool is_reliable(const BridgedNames::Line& line) {
  return line.qos != 0 && !split_shared(line.filter);
}

std::string stored_name_of(const BridgedLogs::Log& log) {
  return fmt::format("{:02x}/{}", fmt::join(log.topic->id.bytes, ""), log.index);
}

}  // namespace

bool BridgedLogs::may_store_for_bridge(const Topic& topic) const {
  return !topic.internal && std::ranges::any_of(names_.lines(), [&](const BridgedNames::Line& line) {
    const auto leads_here = [&](const RouteSetting& route) {
      return route.topic == topic.name && links::intersect_filters(route.filter, line.filter);
    };
    const std::string_view first = first_level(line.filter);
    return is_reliable(line) &&
           (first == topic.name || has_wildcard(first) || std::ranges::any_of(services_.settings.routes, leads_here));
  });
}

void BridgedLogs::find_logs() {
  const std::uint64_t version = services_.directory.version();
  if (std::exchange(directory_version_, version) == version || std::ranges::none_of(names_.lines(), is_reliable))
    return;
  std::map<PartitionId, Log> found;
  bool are_too_many = false;
  services_.directory.for_each([&](const TopicRef& topic) {
    if (are_too_many || !may_store_for_bridge(*topic)) return;
    are_too_many = found.size() + topic->partitions.size() > kMaxPartitions;
    for (std::int32_t index = 0; !are_too_many && index < std::ssize(topic->partitions); ++index) {
      const PartitionId id = topic->partition(PartitionIndex{index})->id;
      const auto known = logs_.find(id);
      Log& log = found[id] = known == logs_.end() ? Log() : known->second;
      log.topic = topic;
      log.index = index;
    }
  });
  if (!are_too_many) return void(logs_ = std::move(found));
  BRAID_LOG_LIMITED(warning, "mqtt", {{"bridge", bridge_}},
                    "its filters match over {} partitions, so it catches up from no further ones", kMaxPartitions);
  std::erase_if(logs_, [this](const auto& each) { return !services_.directory.find(each.second.topic->id); });
}

void BridgedLogs::measure(PinnedBase& self, const std::function<void(bool)>& done) {
  struct Answers {
    std::size_t missing;
    bool are_complete = true;
  };
  const auto answers = std::make_shared<Answers>(Answers{logs_.size() + 1});
  const auto count_one = [answers, done] {
    if (--answers->missing == 0) done(answers->are_complete);
  };
  // The refusal of a read beyond the end has both bounds.
  for (const auto& [partition, log] : logs_)
    services_.partitions.request(&self, partition, ReadBatches{.from = Offset(INT64_MAX), .committed_only = true},
                                 [this, id = partition, answers, count_one](const BatchesRead& read) {
                                   const auto found = logs_.find(id);
                                   answers->are_complete &= read.error == Errc::offset_out_of_range;
                                   if (read.error == Errc::offset_out_of_range && found != logs_.end()) {
                                     found->second.start = read.log_start.value;
                                     found->second.end = read.last_stable.value;
                                   }
                                   count_one();
                                 });
  count_one();
}

bool BridgedLogs::is_forwarded_reliably(std::string_view name) const {
  const BridgedNames::Line* const line = names_.line_of(name);
  return line && is_reliable(*line);
}

BridgedLogs::Log* BridgedLogs::log_of(std::string_view name) {
  const TopicRef topic = logs_.empty() ? nullptr : services_.routes.topic_for(name, services_.directory);
  if (!topic || !is_forwarded_reliably(name)) return nullptr;
  const PartitionIndex index = partition_for_key(name, static_cast<std::int32_t>(topic->partitions.size()));
  const auto found = logs_.find(topic->partition(index)->id);
  return found == logs_.end() || found->second.forwarded < 0 ? nullptr : &found->second;
}

Json::Object BridgedLogs::to_stored() const {
  Json::Object offsets;
  for (const auto& [id, log] : logs_) offsets.emplace_back(stored_name_of(log), log.forwarded);
  return offsets;
}

void BridgedLogs::restore(const Json& stored) {
  for (auto& [id, log] : logs_)
    if (const Json* offset = stored.find(stored_name_of(log)); offset && offset->get<std::int64_t>())
      log.next = log.forwarded = *offset->get<std::int64_t>();
}

}  // namespace braid::mqtt
