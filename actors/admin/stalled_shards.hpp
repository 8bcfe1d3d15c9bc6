// Braid, Apache-2.0.
//
// The shards whose replica sets have no reachable quorum. Lists go on without them, and requests that need one of them
// fail at once. Any other shard gets a leader within seconds, so it is worth waiting for.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/admin/admin_agent.hpp"

namespace braid {

class StalledShards {
 public:
  /// It keeps what the node knows at this moment.
  explicit StalledShards(AdminAgent& agent);

  /// Returns whether the shard is stalled. The agent then notes its unreachable voters as unanswered.
  bool skip(ShardId shard) const;
  /// The same, with a sentence for an error.
  std::optional<std::string> explain(ShardId shard) const;
  /// Of a shard that has not answered: its unreachable voters if it is stalled, and else its leader.
  std::vector<NodeId> find_silent(ShardId shard) const;

 private:
  AdminAgent& agent_;
  std::map<ShardId, std::vector<NodeId>> unreachable_;
};

}  // namespace braid
