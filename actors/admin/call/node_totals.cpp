// Braid, Apache-2.0.
#include "actors/admin/call/node_totals.hpp"

#include <unistd.h>

#include "actors/admin/call/call.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/metrics/gather.hpp"
#include "runtime/process_usage.hpp"

namespace braid {
namespace {

calls::NodeMeasured to_measured(const Services& services, const NodeFigures& figures) {
  calls::NodeMeasured node{
      .counted = figures.counted(),
      .memory_used_bytes = figures.memory_used_bytes,
      .memory_budget_bytes = figures.memory_budget_bytes,
      .disk_free_bytes = figures.disk_free_bytes,
      .disk_limit_bytes = services.disk_space->limit_bytes(),
      .is_memory_short = services.budget.exceeded(),
      .is_disk_low = services.disk_space->low(),
      .loops = services.loops,
      .process_id = ::getpid(),
      .most_open_files = ::sysconf(_SC_OPEN_MAX),
      .uptime_ms = services.loop.wall_clock().value - static_cast<std::int64_t>(figures.started_s) * 1000};
  for (const LoopFigures& loop : figures.loops) node.stored_bytes += loop.journal.disk_bytes;
  node.disk_size_bytes = figures.disk_size_bytes;
  const ProcessUsage usage = read_process_usage();
  node.resident_bytes = usage.resident_bytes;
  node.cpu_us = usage.cpu_us;
  DurationHistogram latencies = node.counted.mqtt_publish;
  latencies += node.counted.kafka_produce;
  latencies += node.counted.amqp_publish;
  latencies += node.counted.rocketmq_send;
  node.publish_latencies.assign(latencies.counts().begin(), latencies.counts().end());
  return node;
}

auto measure_with(NodeAdmin& admin) {
  return [&admin](AdminAgent& agent, const calls::MeasureNode&, const TakeReply<calls::MeasureNode>& done) {
    admin.gather_figures(
        agent.guard([&agent, done](const NodeFigures& figures) { done(to_measured(agent.services, figures)); }));
  };
}

}  // namespace

void serve_node_totals(const std::vector<Services*>& all, Services& services, NodeAdmin& admin) {
  serve_with_agent<calls::MeasureNode>(all, services, measure_with(admin));
}

void measure_all_nodes(AdminCall& call, const std::function<void(const ClusterTotals&)>& done) {
  const auto totals = std::make_shared<ClusterTotals>();
  const auto add = [totals](NodeId node, const calls::NodeMeasured& measured) {
    totals->nodes[node] = measured;
    totals->counted += measured.counted;
  };
  ask_all_nodes(call, calls::MeasureNode{}, measure_with(call.node), add, [totals, done] { done(*totals); });
}

}  // namespace braid
