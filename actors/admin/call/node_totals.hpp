// Braid, Apache-2.0.
//
// The counters, the memory and the disk of each node, for the routes that describe the whole cluster.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"

namespace braid::calls {

struct MeasureNode {};
struct NodeMeasured {
  LoopMetrics counted = {};  ///< Only the fields that wire/node_fields.cpp lists come from another node.
  std::uint64_t memory_used_bytes = 0, memory_budget_bytes = 0;
  std::uint64_t stored_bytes = 0, disk_free_bytes = 0, disk_limit_bytes = 0;
  bool is_memory_short = false, is_disk_low = false;
  std::uint64_t loops = 0;
  std::int64_t process_id = 0, most_open_files = 0, uptime_ms = 0;
  std::uint64_t disk_size_bytes = 0, resident_bytes = 0, cpu_us = 0;
  /// The time from a publish to its acknowledgement in all protocols, as the buckets of a DurationHistogram.
  std::vector<std::uint64_t> publish_latencies = {};
};
template <>
struct CallOf<MeasureNode> : CallTraits<Kind::measure_node, NodeMeasured> {};

}  // namespace braid::calls

namespace braid {

class AdminCall;
class NodeAdmin;

struct ClusterTotals {
  std::map<NodeId, calls::NodeMeasured> nodes;  ///< Those that have answered.
  LoopMetrics counted;                          ///< Their sums.
};

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_node_totals(const std::vector<Services*>& all, Services& services, NodeAdmin& admin);

void measure_all_nodes(AdminCall& call, const std::function<void(const ClusterTotals&)>& done);

}  // namespace braid
