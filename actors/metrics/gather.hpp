// Braid, Apache-2.0.
//
// The figures of all loops at one moment, or nearly.
#pragma once

#include <functional>
#include <vector>

#include "actors/core/metrics.hpp"
#include "actors/log/pools.hpp"
#include "actors/log/tier_figures.hpp"
#include "actors/metrics/client_figures.hpp"
#include "cluster/shards/order.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/loop_times.hpp"

namespace braid {

class Loop;
struct LogServices;

struct LoopFigures {
  LoopMetrics counted;
  LoopTimes times;
  Journal::Statistics journal;  ///< of all journals of the loop
  cluster::LaneFigures shards{};
  std::vector<FilterCounts> filters{};
};

/// Of the node as a whole.
struct NodeFigures {
  std::vector<LoopFigures> loops;
  std::uint64_t memory_used_bytes = 0, memory_budget_bytes = 0;
  std::uint64_t disk_free_bytes = 0, disk_size_bytes = 0;
  std::uint64_t topics = 0;
  std::uint64_t user_topics = 0;  ///< This leaves out the topics that the broker has created for itself.
  TierFigures tier;
  // Not gathered from the loops: who shows them fills them in.
  ClientFigures pushed;
  std::vector<PoolLevel> pools;
  std::uint64_t started_s = 0;  ///< since 1970
  std::uint64_t vhosts = 0, queues = 0, exchanges = 0;
  std::uint64_t nodes = 0, nodes_unreachable = 0, has_leader = 0, healthy = 0;
  std::uint64_t catalog_term = 0, data_epoch = 0, leaderless_shards = 0;
  std::vector<std::pair<NodeId, bool>> is_behind;  ///< by id, of the nodes that keep any shard

  LoopMetrics counted() const {
    LoopMetrics all;
    for (const LoopFigures& loop : loops) all += loop.counted;
    return all;
  }
};

/// Calls `done` on the loop `home`. Never when a loop stops before it has answered.
void gather_metrics(const std::vector<LogServices*>& all, Loop& home, std::function<void(const NodeFigures&)> done);

}  // namespace braid
