// Braid, Apache-2.0.
//
// Metrics as OpenTelemetry writes them (its `MetricsData`, in Protocol Buffers), which is what Kafka's clients push.
// Gauges and sums are read, the only kinds that they send; whatever else there is is passed over.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace braid::otlp {

/// Texts are slices of the message, and whatever bytes its sender liked.
struct Point {
  static constexpr std::size_t kMostAttributes = 16, kMostValueBytes = 200;

  std::string_view name;
  /// The first ones of its resource, then its own. Numbers and truth values as texts; a long text is cut short.
  std::vector<std::pair<std::string_view, std::string>> attributes;
  double value = 0;
  bool is_counter = false;  ///< a sum since the sender began, which only grows
};

/// Visits each point, in the order of the message. False when it is malformed; some may have been visited by then.
bool read_metrics(std::string_view message, const std::function<void(const Point&)>& visit);

}  // namespace braid::otlp
