// Braid, Apache-2.0.
#include "actors/metrics/process_metrics.hpp"

#include <fmt/format.h>

#include <array>
#include <string_view>

#include "actors/metrics/prometheus_text.hpp"

namespace braid {
namespace {

struct ProcessMetric {
  std::string_view name, kind, meaning;
  std::uint64_t value;  ///< The only counter is a time, and its value is in nanoseconds.
};

std::array<ProcessMetric, 7> rows_of(const ProcessUsage& usage, std::uint64_t open_files, std::uint64_t started_s) {
  return {{{"process_cpu_seconds_total", "counter", "User and system CPU time of the process", usage.cpu_us * 1000},
           {"process_resident_memory_bytes", "gauge", "Resident memory of the process", usage.resident_bytes},
           {"process_virtual_memory_bytes", "gauge", "Virtual memory of the process", usage.virtual_bytes},
           {"process_virtual_memory_max_bytes", "gauge", "The limit on virtual memory", usage.max_virtual_bytes},
           {"process_open_fds", "gauge", "Open file descriptors", open_files},
           {"process_max_fds", "gauge", "The limit on open file descriptors", usage.max_open_files},
           {"process_start_time_seconds", "gauge", "When the node started, in seconds since 1970", started_s}}};
}

}  // namespace

std::string process_metrics(const ProcessUsage& usage, std::uint64_t open_files, std::uint64_t started_s) {
  PrometheusText text;
  for (const ProcessMetric& row : rows_of(usage, open_files, started_s)) {
    text.family(row.name, row.kind, row.meaning);
    row.kind == "counter" ? text.sample_seconds(row.value) : text.sample(row.value);
  }
  return text.take();
}

std::string process_metrics_reference() {
  std::string page;
  for (const ProcessMetric& row : rows_of({}, 0, 0))
    page += fmt::format("| `{}` |  | {} | {} |\n", row.name, row.kind, row.meaning);
  return page;
}

}  // namespace braid
