// Braid, Apache-2.0.
#include "actors/admin/stalled_shards.hpp"

#include <fmt/format.h>

#include "cluster/member_link.hpp"

namespace braid {

StalledShards::StalledShards(AdminAgent& agent) : agent_(agent) {
  const auto status = agent.services.member->status();
  if (!status) return;
  for (const auto& [shard, set] : agent.services.loans->apart) {
    std::vector<NodeId> nodes;
    for (const NodeId node : set.found.voters)
      if (!status->is_in_reach(node)) nodes.push_back(node);
    if (!nodes.empty() && 2 * nodes.size() >= set.found.voters.size()) unreachable_[shard] = std::move(nodes);
  }
}

bool StalledShards::skip(ShardId shard) const {
  const auto found = unreachable_.find(shard);
  if (found == unreachable_.end()) return false;
  for (const NodeId node : found->second) agent_.note_unanswered(node);
  return true;
}

std::optional<std::string> StalledShards::explain(ShardId shard) const {
  if (!skip(shard)) return std::nullopt;
  std::vector<std::int32_t> ids;
  for (const NodeId node : unreachable_.at(shard)) ids.push_back(node.value);
  return fmt::format("shard {} has no quorum, because these nodes do not answer: {}", shard.value,
                     fmt::join(ids, ", "));
}

std::vector<NodeId> StalledShards::find_silent(ShardId shard) const {
  return unreachable_.contains(shard) ? unreachable_.at(shard) : std::vector{agent_.services.leader_of(shard)};
}

}  // namespace braid
