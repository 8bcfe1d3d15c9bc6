// Braid, Apache-2.0.
//
// What the balancer (actors/member/balancer.hpp) is going to change about one shard.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "model/ids.hpp"

namespace braid::cluster {

struct ShardMove {
  ShardId shard;
  NodeId leader, next_leader;
  std::set<NodeId> replicas, next_replicas;
};

/// It is never null.
using MovePlan = std::shared_ptr<const std::vector<ShardMove>>;

inline MovePlan make_move_plan(std::vector<ShardMove> moves = {}) {
  return std::make_shared<const std::vector<ShardMove>>(std::move(moves));
}

}  // namespace braid::cluster
