// Braid, Apache-2.0.
#include "runtime/resident_watch.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <fstream>
#include <mutex>

namespace braid {

namespace {

/// Without files that are mapped, such as the program. 0 when that is not known.
std::uint64_t resident_heap_bytes() {
  std::uint64_t all = 0, resident = 0, shared = 0;
  std::ifstream("/proc/self/statm") >> all >> resident >> shared;
  return (resident - shared) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

std::jthread watch_resident_memory(std::uint64_t budget_bytes) {
  return std::jthread([budget_bytes](const std::stop_token& stop) {
    using namespace std::chrono_literals;
    using Clock = std::chrono::steady_clock;
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    for (Clock::duration rest = 1s; !never.wait_for(lock, stop, rest, [&] { return stop.stop_requested(); });) {
      const Clock::time_point began = Clock::now();
      std::uint64_t resident = 0;
      try {
        resident = resident_heap_bytes();
      } catch (const std::bad_alloc&) {
        // Then nothing is free either.
      }
      if (resident > budget_bytes - budget_bytes / 8) ::malloc_trim(0);
      // Who allocates meanwhile may have to wait: half of the time at most.
      rest = std::max<Clock::duration>(resident > budget_bytes / 2 ? 50ms : 1s, Clock::now() - began);
    }
  });
}

}  // namespace braid
