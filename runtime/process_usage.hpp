// Braid, Apache-2.0.
//
// What this process uses of its machine, as Linux reports it.
#pragma once

#include <cstdint>
#include <optional>

namespace braid {

struct ProcessUsage {
  std::uint64_t cpu_us = 0;  ///< This is user and system time of all threads.
  std::uint64_t resident_bytes = 0, virtual_bytes = 0;
  std::uint64_t max_open_files = 0, max_virtual_bytes = 0;
};
/// Does not block, so an event loop may call it. A figure that cannot be read is 0.
ProcessUsage read_process_usage();

/// Returns the number of open descriptors without listing them, which needs Linux 6.2.
std::optional<std::uint64_t> count_open_files_quickly();
/// Counts them on any kernel. That takes long when there are many, so an event loop must not call it.
std::uint64_t list_open_files();

}  // namespace braid
