// Braid, Apache-2.0.
//
// What the system says of this process and its machine, and is told of them. For other threads than the loops'.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "model/result.hpp"

namespace braid {

struct MachineFacts {
  std::uint64_t open_files = 0, most_open_files = 0;  ///< the hard limit, which a broker takes
  std::uint64_t memory_bytes = 0;                     ///< the machine's, or less by a control group
  std::optional<std::uint64_t> available_bytes;
  std::optional<bool> has_synchronized_clock;
};
MachineFacts read_machine_facts();
/// Its `memory_bytes` alone.
std::uint64_t usable_memory_bytes();
/// Whether one in `parts` of the process's spare file descriptors is free. Those are the last 128 of its limit, or half
/// of a small one. Does not block, so loops may ask.
bool has_spare_descriptors(unsigned parts);

struct DiskFacts {
  std::int64_t usual_sync_us = 0, longest_sync_us = 0;  ///< of a few small writes
  std::uint64_t usable_bytes = 0, total_bytes = 0;
  bool is_in_memory = false;
};
/// Writes a file there, which has no name. The error is a sentence.
Result<DiskFacts, std::string> try_disk(const std::string& directory);

/// Since 1970. From any thread.
std::int64_t real_time_us();

/// "READY=1" and its like, for systemd (sd_notify); nothing happens without it.
void notify_supervisor(const std::string& state);

}  // namespace braid
