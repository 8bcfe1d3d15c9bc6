// Braid, Apache-2.0.
//
// Turns successive measurements of the nodes into samples for each node and for the cluster.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/history/store.hpp"

namespace braid::history {

class NodeRates {
 public:
  struct Samples {
    std::vector<Sample> nodes;
    Sample cluster;  ///< It sums the nodes that have answered.
  };
  /// A node has no rates in its first measurement, nor in the first one after a restart.
  Samples advance(const std::map<NodeId, calls::NodeMeasured>& nodes);

 private:
  struct Counters {
    std::int64_t uptime_ms = 0;
    std::vector<std::uint64_t> values, latencies;
  };
  std::map<NodeId, Counters> previous_;
};

}  // namespace braid::history
