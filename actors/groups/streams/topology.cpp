// Braid, Apache-2.0.
#include "actors/groups/streams/topology.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codecs/kafka/codec.hpp"
#include "model/internal_topics.hpp"
#include "model/names.hpp"

namespace braid {

namespace {

using Part = StreamsWire::Subtopology;
using PartitionCounts = std::map<std::string_view, std::int32_t>;

std::int32_t widest_source(const Part& part, PartitionCounts& counts) {
  std::int32_t most = 0;
  for (const kafka::Text& source : part.source_topics) most = std::max(most, counts[source.view()]);
  for (const auto& source : part.repartition_source_topics) most = std::max(most, counts[source.name.view()]);
  return most;
}

/// A repartition topic that does not say how many partitions it has gets as many as the widest of the parts that write
/// to it has tasks. False when that leaves one without: they only feed each other.
bool count_repartitions(const std::vector<Part>& parts, PartitionCounts& counts) {
  std::map<std::string_view, std::size_t> reader_of_open;
  for (std::size_t p = 0; p < parts.size(); ++p)
    for (const auto& source : parts[p].repartition_source_topics)
      if ((counts[source.name.view()] = source.partitions) == 0) reader_of_open[source.name.view()] = p;
  std::vector<std::int32_t> widths;
  std::set<std::pair<std::int32_t, std::size_t>, std::greater<>> widest_first;
  for (std::size_t p = 0; p < parts.size(); ++p)
    widest_first.emplace(widths.emplace_back(widest_source(parts[p], counts)), p);
  while (!widest_first.empty() && widest_first.begin()->first > 0) {
    const auto [width, number] = widest_first.extract(widest_first.begin()).value();
    for (const kafka::Text& sink : parts[number].repartition_sink_topics)
      if (const auto open = reader_of_open.extract(sink.view())) {
        counts[open.key()] = width;
        if (widths[open.mapped()] >= width) continue;
        widest_first.erase({std::exchange(widths[open.mapped()], width), open.mapped()});
        widest_first.emplace(width, open.mapped());
      }
  }
  return reader_of_open.empty();
}

/// Topics that are joined have the same number of partitions: those that are free to take the one of the others.
/// Returns what is wrong, or nothing.
std::string copartition(const Part& part, const StreamsWire::CopartitionGroup& group, PartitionCounts& counts) {
  PartitionCounts fixed;
  std::int32_t common = 0;
  for (const std::int16_t index : group.source_topics) fixed.insert(*counts.find(part.source_topics[index].view()));
  for (const std::int16_t index : group.repartition_source_topics) {
    const auto& topic = part.repartition_source_topics[index];
    if (topic.partitions != 0) fixed[topic.name.view()] = topic.partitions;
    common = std::max(common, counts[topic.name.view()]);
  }
  if (!fixed.empty()) common = fixed.begin()->second;
  for (const auto& [name, partitions] : fixed)
    if (partitions != common)
      return fmt::format("the topics {} and {} are joined, and have {} and {} partitions", fixed.begin()->first, name,
                         common, partitions);
  for (const std::int16_t index : group.repartition_source_topics)
    counts[part.repartition_source_topics[index].name.view()] = common;
  return {};
}

/// Returns what is wrong, or nothing.
std::string check_part(const Part& part, std::set<std::string>& read) {
  if (!part.source_topic_regex.empty()) return "patterns for source topics are not supported";
  if (part.source_topics.empty() && part.repartition_source_topics.empty()) return "a subtopology reads nothing";
  std::vector<std::string_view> sources;
  for (const kafka::Text& source : part.source_topics) sources.push_back(source.view());
  for (const auto& source : part.repartition_source_topics) sources.push_back(source.name.view());
  for (const std::string_view source : sources)
    if (!read.emplace(source).second) return "a topic is read twice";
  if (std::ranges::any_of(part.repartition_source_topics, [](const auto& each) { return each.partitions < 0; }))
    return "a repartition topic has a negative number of partitions";
  if (std::ranges::any_of(part.state_changelog_topics, [](const auto& each) { return each.partitions != 0; }))
    return "a changelog topic must not specify its number of partitions";
  const auto are_within = [](const std::vector<std::int16_t>& indexes, std::size_t size) {
    return indexes.size() <= size &&
           std::ranges::all_of(indexes, [&](std::int16_t index) { return index >= 0 && std::cmp_less(index, size); });
  };
  std::size_t joined = part.copartition_groups.size();
  for (const auto& group : part.copartition_groups) {
    joined += group.source_topics.size() + group.repartition_source_topics.size();
    if (!are_within(group.source_topics, part.source_topics.size()) || !group.source_topic_regex.empty() ||
        !are_within(group.repartition_source_topics, part.repartition_source_topics.size()) ||
        joined > 4 * sources.size())
      return "topics are joined that the subtopology does not read";
  }
  return {};
}

void add_name(std::string& list, std::string_view name) {
  constexpr std::size_t most_bytes = 1000;
  if (list.size() < most_bytes) list += fmt::format("{}{}", list.empty() ? "" : ", ", name);
}

}  // namespace

Bytes encode_streams(const StreamsWire& request) {
  FrameWriter frame;
  if (!kafka::encode(frame, request, 0)) return {};
  ByteWriter whole;
  for (const Bytes& chunk : frame.finish()) whole.raw(chunk);
  return whole.finish().compact();
}

StreamsWire decode_streams(const Bytes& encoded) {
  auto request = kafka::decode<StreamsWire>(encoded, 0);
  return request ? *std::move(request) : StreamsWire{};
}

Result<StreamsTopologyRef, std::string> StreamsTopology::read(Bytes encoded) {
  if (encoded.size() > kMostBytes) return Unexpected{std::string("a topology must be at most 1 MiB")};
  auto said = decode_streams(encoded).topology;
  if (!said) return Unexpected{std::string("the topology cannot be read")};
  StreamsTopology topology{std::move(encoded), said->epoch, std::move(said->subtopologies), {}, {}};
  std::set<std::string> topics;
  PartitionCounts counts;
  for (const Part& part : topology.parts) {
    if (std::string fault = check_part(part, topics); !fault.empty()) return Unexpected{std::move(fault)};
    if (!topology.part_by_id.emplace(part.subtopology_id.view(), topology.part_by_id.size()).second)
      return Unexpected{std::string("two subtopologies have the same id")};
    for (const kafka::Text& source : part.source_topics) counts[source.view()] = 1;
  }
  std::size_t named = topics.size();
  for (const Part& part : topology.parts) {
    named += part.repartition_sink_topics.size() / 2 + part.state_changelog_topics.size();
    for (const kafka::Text& sink : part.repartition_sink_topics) topics.insert(sink.str());
    for (const auto& changelog : part.state_changelog_topics) topics.insert(changelog.name.str());
  }
  if (std::max(named, topics.size()) > kMostTopics)
    return Unexpected{std::string("a topology may have at most 2,000 topics")};
  for (const std::string& name : topics)
    if (!is_valid_topic_name(name) || name == kOffsetsTopic || name == kTransactionsTopic)
      return Unexpected{std::string("the topology names an internal or invalid topic")};
  if (!count_repartitions(topology.parts, counts))
    return Unexpected{std::string("the number of partitions of a repartition topic cannot be determined")};
  topology.topics = std::make_shared<const std::set<std::string>>(std::move(topics));
  return StreamsTopologyRef(std::make_shared<const StreamsTopology>(std::move(topology)));
}

ResolvedTopology resolve(StreamsTopologyRef topology, const std::function<TopicRef(std::string_view)>& find) {
  const std::vector<Part>& parts = topology->parts;
  const auto hindered = [&](StreamsStatus status, std::string detail) {
    return ResolvedTopology{topology, status, std::move(detail), {}, {}, {}, {}};
  };
  ResolvedTopology resolved{topology, {}, {}, {}, {}, {}, {}};
  PartitionCounts& counts = resolved.partitions;
  std::string absent;
  for (std::size_t p = 0; p < parts.size(); ++p)
    for (const kafka::Text& source : parts[p].source_topics) {
      const TopicRef topic = find(source.view());
      if (!topic) add_name(absent, source.view());
      if (!topic) continue;
      counts[source.view()] = static_cast<std::int32_t>(topic->partitions.size());
      resolved.part_by_source[topic->id] = p;
    }
  if (!absent.empty())
    return hindered(StreamsStatus::missing_source_topics, "Source topics " + absent + " are missing.");

  count_repartitions(parts, counts);
  std::map<std::string_view, const StreamsWire::TopicInfo*> internal;
  for (std::size_t p = 0; p < parts.size(); ++p) {
    for (const auto& group : parts[p].copartition_groups)
      if (std::string fault = copartition(parts[p], group, counts); !fault.empty())
        return hindered(StreamsStatus::incorrectly_partitioned_topics, std::move(fault));
    resolved.tasks.push_back(widest_source(parts[p], counts));
    for (const auto& source : parts[p].repartition_source_topics) {
      internal.emplace(source.name.view(), &source);
      if (const TopicRef topic = find(source.name.view())) resolved.part_by_source[topic->id] = p;
    }
  }
  for (std::size_t p = 0; p < parts.size(); ++p)
    for (const auto& changelog : parts[p].state_changelog_topics) {
      // A table's source may be its changelog too.
      if (!counts.contains(changelog.name.view())) internal.emplace(changelog.name.view(), &changelog);
      std::int32_t& partitions = counts[changelog.name.view()];
      if (const auto own = internal.find(changelog.name.view()); own != internal.end())
        partitions = std::max(partitions, resolved.tasks[p]);
    }
  for (const auto& [name, info] : internal) {
    const TopicRef topic = find(name);
    if (topic && std::cmp_not_equal(topic->partitions.size(), counts[name]))
      return hindered(StreamsStatus::incorrectly_partitioned_topics,
                      fmt::format("the internal topic {} has {} partitions, and needs {}", name,
                                  topic->partitions.size(), counts[name]));
    if (topic) continue;
    resolved.missing.push_back(info);
    add_name(absent, name);
  }
  if (absent.empty()) return resolved;
  resolved.hindrance = StreamsStatus::missing_internal_topics;
  resolved.detail = "Internal topics are missing: " + absent;
  return resolved;
}

}  // namespace braid
