// Braid, Apache-2.0.
#include "actors/mirrors/reversal.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

namespace braid::mirrors {
namespace {

/// `common` is what the other cluster had copied of this very topic, and is empty if that is unknown.
void plan_topic(const std::string& name, const TopicFacts& own, const Offsets& common, LocalCluster& local,
                Reversal& reversal) {
  TopicRecord& record = reversal.records.at(name);
  Json::Array cut;
  for (std::int32_t partition = 0; partition < own.partitions; ++partition) {
    const LogDescription log = local.describe(name, partition);
    const auto index = static_cast<std::size_t>(partition);
    const std::int64_t kept = index < common.size() ? common[index] : 0, first = std::max(kept, log.log_start.value);
    record.ends.push_back(log.end.value);
    // The other cluster has aborted what is open here, but under another producer id.
    if (index >= common.size() || log.end.value != kept || !local.open_transactions(name, partition).empty())
      record.is_copied_again = true;
    if (log.end.value <= first) continue;
    reversal.cut += log.end.value - first;
    cut.emplace_back(Json::Object{{"partition", partition}, {"from", first}, {"to", log.end.value}});
  }
  reversal.topics.emplace_back(
      Json::Object{{"name", name}, {"copied_again", record.is_copied_again}, {"cut", std::move(cut)}});
}

}  // namespace

Reversal plan_reversal(const Json& request, LocalCluster& local) {
  const auto definition = read_definition(request.find("topics") ? request : with_member(request, "topics", ".*"));
  if (!definition) throw Failure(definition.error());
  if (definition->is_of_kafka())
    throw Failure("from: expected the HTTP address of the Braid whose mirror was promoted");
  RemoteApi other(*definition, local.is_closed());
  const Json mirror = other.ask({"GET", {"api", "v1", "mirrors", definition->name}});
  const Topics theirs = other.list_topics(), ours = local.list_topics();

  Reversal reversal{request, {}, {}};
  if (const Json* const original = mirror.find("definition"))
    for (const char* pattern : {"topics", "groups"})
      if (!request.find(pattern) && original->find(pattern))
        reversal.definition = with_member(reversal.definition, pattern, original->text(pattern));
  for (const Json& topic : mirror.items("topics")) {
    const std::string name = topic.text("name");
    if (topic.text("state") != "promoted" || !theirs.contains(name) || !ours.contains(name) ||
        !definition->topics.matches(name))
      continue;
    reversal.records[name] = {theirs.at(name).id, TopicState::reversing};
    const bool is_of_ours = topic.text("source_id") == ours.at(name).id;
    plan_topic(name, ours.at(name), is_of_ours ? offsets_of(topic, "ends") : Offsets(), local, reversal);
  }
  if (reversal.records.empty()) throw Failure("the other cluster's mirror has promoted no topic that exists here");
  return reversal;
}

}  // namespace braid::mirrors
