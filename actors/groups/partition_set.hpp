// Braid, Apache-2.0.
//
// Sets of partitions, topic by topic.
#pragma once

#include <algorithm>
#include <iterator>

#include "actors/groups/consumer_messages.hpp"

namespace braid {

inline PartitionSetRef share(PartitionSet partitions) {
  return std::make_shared<const PartitionSet>(std::move(partitions));
}

/// Adds partitions as a client names them: in any order, perhaps twice.
inline void add_partitions(PartitionSet& to, const TopicId& topic, const std::vector<std::int32_t>& partitions) {
  if (partitions.empty()) return;
  std::vector<std::int32_t>& all = to[topic];
  const auto added = all.insert(all.end(), partitions.begin(), partitions.end());
  if (!std::is_sorted(added, all.end())) std::sort(added, all.end());
  std::inplace_merge(all.begin(), added, all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
}

inline PartitionSet without(const PartitionSet& some, const PartitionSet& others) {
  PartitionSet left;
  for (const auto& [topic, partitions] : some) {
    std::vector<std::int32_t> rest;
    if (const auto other = others.find(topic); other != others.end())
      std::ranges::set_difference(partitions, other->second, std::back_inserter(rest));
    else
      rest = partitions;
    if (!rest.empty()) left.emplace_hint(left.end(), topic, std::move(rest));
  }
  return left;
}

inline bool contains(const PartitionSet& set, const TopicId& topic, std::int32_t partition) {
  const auto found = set.find(topic);
  return found != set.end() && std::ranges::binary_search(found->second, partition);
}

inline bool overlap(const PartitionSet& some, const PartitionSet& others) {
  return without(some, others) != some;
}

}  // namespace braid
