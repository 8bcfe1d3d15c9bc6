// Braid, Apache-2.0.
//
// What a Kafka client pushes as its metrics. Whatever it is, a point stays within its bounds and within the message.
// The same bytes as a `traceparent`: its ids have their lengths.
#include <cstdint>
#include <cstdlib>

#include "codecs/otlp/metrics.hpp"
#include "codecs/otlp/traces.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using braid::otlp::Point;
  const std::string_view message(reinterpret_cast<const char*>(data), size);
  const auto is_inside = [&](std::string_view text) {
    return text.empty() || (text.data() >= message.data() && text.data() + text.size() <= message.data() + size);
  };
  braid::otlp::read_metrics(message, [&](const Point& point) {
    if (!is_inside(point.name) || point.attributes.size() > Point::kMostAttributes) std::abort();
    for (const auto& [key, value] : point.attributes)
      if (!is_inside(key) || value.size() > Point::kMostValueBytes) std::abort();
  });
  const auto parent = braid::otlp::parse_sampled_parent(message);
  if (parent && (parent->trace_id.size() != 16 || parent->span_id.size() != 8)) std::abort();
  return 0;
}
