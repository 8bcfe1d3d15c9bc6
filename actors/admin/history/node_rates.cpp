// Braid, Apache-2.0.
#include "actors/admin/history/node_rates.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <string>
#include <utility>

namespace braid::history {
namespace {

using Buckets = std::array<std::uint64_t, DurationHistogram::kBuckets>;

constexpr std::size_t kCpu = 10, kDiskFree = 14, kDiskSize = 15, kLatencyP50 = 16, kLatencyP99 = 17;
static_assert(kClusterMetrics[kCpu].name == "cpu" && kClusterMetrics[kDiskFree].name == "disk_free" &&
              kClusterMetrics[kDiskSize].name == "disk_size" && kClusterMetrics[kLatencyP50].name == "latency_p50" &&
              kClusterMetrics[kLatencyP99].name == "latency_p99");

/// Returns the values of all metrics before the latencies.
std::vector<std::uint64_t> values_of(const calls::NodeMeasured& node) {
  const LoopMetrics& it = node.counted;
  return {it.mqtt_published,
          it.mqtt_delivered,
          it.kafka_produced,
          it.kafka_fetched,
          it.amqp_published,
          it.amqp_delivered,
          it.rocketmq_produced,
          it.rocketmq_pulled,
          it.mqtt_bytes_received + it.kafka_bytes_received + it.amqp_bytes_received + it.rocketmq_bytes_received,
          it.mqtt_bytes_sent + it.kafka_bytes_sent + it.amqp_bytes_sent + it.rocketmq_bytes_sent,
          node.cpu_us,
          it.mqtt_connections + it.kafka_connections + it.amqp_connections + it.rocketmq_connections,
          node.resident_bytes,
          node.stored_bytes,
          node.disk_free_bytes,
          node.disk_size_bytes};
}

/// Interpolates within the bucket, as Prometheus does.
float quantile_ms(const Buckets& buckets, double quantile) {
  double left = quantile * static_cast<double>(std::accumulate(buckets.begin(), buckets.end(), std::uint64_t{0}));
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    const auto count = static_cast<double>(buckets[i]);
    if (count > 0 && left <= count) {
      const auto upper_us = static_cast<double>(DurationHistogram::bound_us(i));
      const double lower_us = i == 0 ? 0 : upper_us / 2;
      return static_cast<float>((lower_us + (upper_us - lower_us) * left / count) / 1000);
    }
    left -= count;
  }
  return kUnknown;
}

void set_latencies(Sample& sample, const Buckets& buckets) {
  sample.values[kLatencyP50] = quantile_ms(buckets, 0.5);
  sample.values[kLatencyP99] = quantile_ms(buckets, 0.99);
}

}  // namespace

NodeRates::Samples NodeRates::advance(const std::map<NodeId, calls::NodeMeasured>& nodes) {
  Samples samples{{}, {{"cluster", ""}, std::vector(std::size(kClusterMetrics), kUnknown)}};
  Buckets of_cluster{};
  const std::map<NodeId, Counters> previous = std::exchange(previous_, {});
  for (const auto& [id, node] : nodes) {
    Counters& now = previous_[id] = {node.uptime_ms, values_of(node), node.publish_latencies};
    now.latencies.resize(of_cluster.size());
    const auto found = previous.find(id);
    const Counters* before =
        found != previous.end() && found->second.uptime_ms < now.uptime_ms ? &found->second : nullptr;

    Sample sample{{std::to_string(id.value), ""}, std::vector(metrics_of(Scope::nodes).size(), kUnknown)};
    for (std::size_t i = 0; i < now.values.size(); ++i) {
      float& value = sample.values[i];
      if (kClusterMetrics[i].kind != Metric::Kind::rate) {
        // A node does not measure its volume while limits.disk_free_bytes is off.
        if ((i == kDiskFree || i == kDiskSize) && node.disk_size_bytes == 0) continue;
        value = static_cast<float>(now.values[i]);
      } else {
        if (!before || now.values[i] < before->values[i]) continue;
        value = static_cast<float>(now.values[i] - before->values[i]) * (i == kCpu ? 0.001F : 1000.0F) /
                static_cast<float>(now.uptime_ms - before->uptime_ms);
      }
      float& sum = samples.cluster.values[i];
      sum = std::isnan(sum) ? value : sum + value;
    }
    Buckets latencies{};
    for (std::size_t i = 0; before && i < latencies.size(); ++i) {
      latencies[i] = now.latencies[i] - std::min(now.latencies[i], before->latencies[i]);
      of_cluster[i] += latencies[i];
    }
    set_latencies(sample, latencies);
    samples.nodes.push_back(std::move(sample));
  }
  set_latencies(samples.cluster, of_cluster);
  return samples;
}

}  // namespace braid::history
