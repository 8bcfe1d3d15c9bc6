// Braid, Apache-2.0.
//
// What the history records. A scope is a kind of item, and all items of a scope have the same metrics. The sampler
// lists its values in the order of these tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string_view>

namespace braid::history {

inline constexpr float kUnknown = std::numeric_limits<float>::quiet_NaN();

enum class Scope : std::uint8_t { cluster, nodes, topics, queues, groups, connectors };
inline constexpr std::string_view kScopeNames[] = {"cluster", "nodes", "topics", "queues", "groups", "connectors"};

struct Metric {
  /// A rate is the growth of a counter per second. A peak is a gauge that keeps its maximum when it is aggregated.
  enum class Kind : std::uint8_t { rate, gauge, peak };
  std::string_view name, unit;
  Kind kind;
  bool counts_as_busy = false;  ///< The sum of these metrics decides which items are the busiest.
};

/// A node has all but the last two.
inline constexpr Metric kClusterMetrics[] = {
    {"mqtt_in", "messages/s", Metric::Kind::rate, true},
    {"mqtt_out", "messages/s", Metric::Kind::rate, true},
    {"kafka_in", "messages/s", Metric::Kind::rate, true},
    {"kafka_out", "messages/s", Metric::Kind::rate, true},
    {"amqp_in", "messages/s", Metric::Kind::rate, true},
    {"amqp_out", "messages/s", Metric::Kind::rate, true},
    {"rocketmq_in", "messages/s", Metric::Kind::rate, true},
    {"rocketmq_out", "messages/s", Metric::Kind::rate, true},
    {"bytes_in", "bytes/s", Metric::Kind::rate},
    {"bytes_out", "bytes/s", Metric::Kind::rate},
    {"cpu", "cores", Metric::Kind::rate},
    {"connections", "connections", Metric::Kind::gauge},
    {"memory", "bytes", Metric::Kind::gauge},
    {"disk_stored", "bytes", Metric::Kind::gauge},
    {"disk_free", "bytes", Metric::Kind::gauge},
    {"disk_size", "bytes", Metric::Kind::gauge},
    {"latency_p50", "ms", Metric::Kind::gauge},
    {"latency_p99", "ms", Metric::Kind::peak},
    {"lag", "records", Metric::Kind::gauge},
    {"depth", "messages", Metric::Kind::gauge},
};
inline constexpr std::size_t kLagOfCluster = 18, kDepthOfCluster = 19;
static_assert(kClusterMetrics[kLagOfCluster].name == "lag" && kClusterMetrics[kDepthOfCluster].name == "depth");

inline constexpr Metric kTopicMetrics[] = {
    {"in", "records/s", Metric::Kind::rate, true},
    {"records", "records", Metric::Kind::gauge},
    {"stored", "bytes", Metric::Kind::gauge},
};
inline constexpr Metric kQueueMetrics[] = {
    {"in", "messages/s", Metric::Kind::rate, true},
    {"out", "messages/s", Metric::Kind::rate, true},
    {"ready", "messages", Metric::Kind::gauge, true},
    {"unacknowledged", "messages", Metric::Kind::gauge, true},
};
inline constexpr Metric kGroupMetrics[] = {
    {"in", "records/s", Metric::Kind::rate, true},
    {"out", "records/s", Metric::Kind::rate, true},
    {"lag", "records", Metric::Kind::gauge, true},
};
inline constexpr Metric kConnectorMetrics[] = {
    {"messages", "messages/s", Metric::Kind::rate, true},
    {"dead_letters", "messages/s", Metric::Kind::rate, true},
    {"lag", "records", Metric::Kind::gauge, true},
};

constexpr std::span<const Metric> metrics_of(Scope scope) {
  switch (scope) {
    case Scope::cluster:
      return kClusterMetrics;
    case Scope::nodes:
      return std::span(kClusterMetrics).first(kLagOfCluster);
    case Scope::topics:
      return kTopicMetrics;
    case Scope::queues:
      return kQueueMetrics;
    case Scope::groups:
      return kGroupMetrics;
    case Scope::connectors:
      return kConnectorMetrics;
  }
  return {};
}

}  // namespace braid::history
