// Braid, Apache-2.0.
//
// A directory with the topics that a test of groups asks for.
#pragma once

#include "actors/groups/consumer_group.hpp"
#include "actors/groups/partition_set.hpp"

namespace braid::test {

struct SomeTopics {
  /// Makes it, or gives it more partitions.
  TopicId put(const std::string& name, std::size_t partitions) {
    const TopicRef old = directory.find(name);
    Topic topic = old ? *old : Topic{};
    topic.name = name;
    if (!old) topic.id.bytes = {static_cast<std::uint8_t>(directory.size() + 1)};
    while (topic.partitions.size() < partitions)
      topic.partitions.push_back({PartitionId{next_partition++}, ShardId{0}});
    CatalogChange change;
    change.upserts = {std::make_shared<const Topic>(topic)};
    change.version = directory.version() + 1;
    directory.apply(change);
    return topic.id;
  }

  Directory directory;
  std::uint64_t next_partition = 1;
};

inline NameSetRef names_of(std::set<std::string> names) {
  return std::make_shared<const std::set<std::string>>(std::move(names));
}

inline MayDescribeRef all_but(std::string hidden) {
  return std::make_shared<const MayDescribe>([hidden](std::string_view said) { return said != hidden; });
}

inline std::size_t count_partitions(const PartitionSet& set) {
  std::size_t count = 0;
  for (const auto& [topic, partitions] : set) count += partitions.size();
  return count;
}

}  // namespace braid::test
