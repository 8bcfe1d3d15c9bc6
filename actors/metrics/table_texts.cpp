// Braid, Apache-2.0.
//
// What is written from the table of metrics: the answer to GET /metrics, and the reference page.
#include "actors/metrics/prometheus_text.hpp"
#include "actors/metrics/table.hpp"

namespace braid {
namespace {

/// Writes the samples of a row.
struct Writer {
  PrometheusText& text;
  const NodeFigures& node;
  const LoopMetrics& counted;
  std::string_view labels;

  template <class Part, class Value>
  Value sum(Part LoopFigures::*part, Value Part::*value) const {
    Value all{};
    for (const LoopFigures& loop : node.loops) all += loop.*part.*value;
    return all;
  }
  void operator()(std::uint64_t LoopMetrics::*count) const { text.sample(counted.*count, labels); }
  void operator()(DurationHistogram LoopMetrics::*durations) const { text.histogram(counted.*durations, labels); }
  void operator()(DurationHistogram LoopTimes::*durations) const {
    text.histogram(sum(&LoopFigures::times, durations), labels);
  }
  void operator()(std::uint64_t Journal::Statistics::*value) const {
    text.sample(sum(&LoopFigures::journal, value), labels);
  }
  void operator()(std::uint64_t NodeFigures::*value) const { text.sample(node.*value, labels); }
  void operator()(void (*write)(PrometheusText&, const NodeFigures&)) const { write(text, node); }
};

}  // namespace

std::string exposition(const NodeFigures& node) {
  const LoopMetrics counted = node.counted();
  PrometheusText text;
  for (const Metric& metric : metrics_table()) {
    if (!metric.text.empty()) text.family(full_name(metric), name_of(metric.kind), metric.text);
    std::visit(Writer{text, node, counted, metric.labels}, metric.source);
  }
  return text.take();
}

std::string metrics_reference() {
  std::string page =
      "# Metrics\n\n"
      "`GET /metrics` on the admin port (`listeners.http`), for Prometheus. Times are in seconds, sizes in bytes. Made "
      "by\n"
      "`braid metrics reference` from the table in `actors/metrics/table.cpp`.\n\n"
      "| name | labels | kind | meaning |\n|---|---|---|---|\n";
  const auto table = metrics_table();
  for (auto at = table.begin(); at != table.end();) {
    const Metric& first = *at;
    std::string labels;
    for (; at != table.end() && at->name == first.name && at->unit == first.unit; ++at)
      if (!at->labels.empty()) labels.append(labels.empty() ? "`" : "<br>`").append(at->labels).append("`");
    page += "| `" + full_name(first) + "` | " + labels + " | " + std::string(name_of(first.kind)) + " | " +
            std::string(first.text) + " |\n";
  }
  return page;
}

}  // namespace braid
