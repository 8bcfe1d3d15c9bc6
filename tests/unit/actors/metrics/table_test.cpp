// Braid, Apache-2.0.
//
// That the table of metrics is whole, and the page of documentation what it says.
#include "actors/metrics/table.hpp"

#include <catch2/catch.hpp>
#include <fstream>
#include <iterator>
#include <set>

#include "actors/admin/metrics_detail.hpp"
#include "support/source_tree.hpp"

using namespace braid;

TEST_CASE("metrics.md is what the table says: run braid metrics reference > docs/reference/metrics.md") {
  std::ifstream file(source_tree() / "docs/reference/metrics.md");
  const std::string page(std::istreambuf_iterator<char>(file), {});
  CHECK(page == metrics_reference() + detail_reference());
}

TEST_CASE("whatever a loop counts has a row in the table of metrics") {
  LoopMetrics metrics;
  std::set<const void*> fields;
  std::size_t bytes = 0;
  for (const Metric& metric : metrics_table()) {
    const auto note = [&](auto field) {
      if (fields.insert(&(metrics.*field)).second) bytes += sizeof(metrics.*field);
    };
    if (const auto* count = std::get_if<std::uint64_t LoopMetrics::*>(&metric.source)) note(*count);
    if (const auto* durations = std::get_if<DurationHistogram LoopMetrics::*>(&metric.source)) note(*durations);
  }
  CHECK(bytes == sizeof metrics);
}

TEST_CASE("the rows of a metric stand together, each with labels of its own, and the first says what it is") {
  std::set<std::string> names, rows;
  std::string last;
  for (const Metric& metric : metrics_table()) {
    const auto name = full_name(metric);
    INFO(name << " " << metric.labels);
    CHECK(rows.insert(name + std::string(metric.labels)).second);
    CHECK((name == last) == metric.text.empty());
    if (name != last) CHECK(names.insert(name).second);
    last = name;
  }
}

TEST_CASE("the sum over the loops is what is shown") {
  NodeFigures node;
  node.loops.resize(2);
  node.loops[0].counted.mqtt_published = 3;
  node.loops[1].counted.mqtt_published = 4;
  node.loops[0].counted.append.add_us(3);
  node.loops[1].counted.append.add_us(1'000'000);
  node.loops[1].journal.failed_writes = 2;
  node.loops[1].times.handlers["a \"b\""].longest = {15'000'000, 12'500'000};
  node.memory_budget_bytes = 5;
  const std::string text = exposition(node);
  for (const std::string line : {
           "# TYPE braid_messages_received_total counter",
           "braid_messages_received_total{protocol=\"mqtt\"} 7",
           "braid_append_seconds_bucket{le=\"0.000002\"} 0",
           "braid_append_seconds_bucket{le=\"0.000004\"} 1",
           "braid_append_seconds_bucket{le=\"+Inf\"} 2",
           "braid_append_seconds_sum 1.000003",
           "braid_append_seconds_count 2",
           "braid_journal_failures_total{operation=\"write\"} 2",
           "braid_memory_budget_bytes 5",
           "braid_loop_handler_longest_seconds{clock=\"cpu\",handler=\"a \\\"b\\\"\"} 0.0125",
       })
    CHECK(("\n" + text).find("\n" + line + "\n") != std::string::npos);
}
