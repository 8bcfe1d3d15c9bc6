// Braid, Apache-2.0.
//
// For watching calls of which there are millions a second.
#pragma once

#include <sys/resource.h>

#include <cstdint>
#include <ctime>

#include "runtime/turn_time.hpp"

namespace braid {

/// Monotonic, in steps of the kernel's tick (1 to 10 ms), for a fifth of what Loop::now_us costs. The differences
/// around many short calls add up to their time on average. 0 where time is simulated.
inline std::int64_t coarse_now_us() {
  if (turn_began_us == 0) return 0;
  timespec now;
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return now.tv_sec * 1'000'000 + now.tv_nsec / 1000;
}

/// Of this thread so far. A system call.
struct ThreadUse {
  std::int64_t cpu_us, waits, preemptions;

  static ThreadUse now() {
    rusage use{};
    getrusage(RUSAGE_THREAD, &use);
    return {(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1'000'000 + use.ru_utime.tv_usec + use.ru_stime.tv_usec,
            use.ru_nvcsw, use.ru_nivcsw};
  }
};

}  // namespace braid
