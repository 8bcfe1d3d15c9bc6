// Braid, Apache-2.0.
//
// The `process_*` metrics, with the names that Prometheus's client libraries give them.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/process_usage.hpp"

namespace braid {

/// `started_s` counts seconds since 1970.
std::string process_metrics(const ProcessUsage& usage, std::uint64_t open_files, std::uint64_t started_s);
/// Returns their rows for the table of the reference page.
std::string process_metrics_reference();

}  // namespace braid
