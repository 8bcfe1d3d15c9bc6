// Braid, Apache-2.0.
//
// No handler may have its loop for more than ten milliseconds of the processor, whatever clients have made large. A
// test prepares that, begins to look, has it happen, and checks the longest handler of all loops.
#pragma once

#include <malloc.h>

#include <catch2/catch.hpp>
#include <cstdlib>

#include "runtime/simulation/sim_world.hpp"

namespace braid::test {

#ifdef BRAID_RELEASE
inline constexpr std::int64_t most_us = 10'000;
#else
inline constexpr std::int64_t most_us = 100'000;
#endif

/// As in a broker (runtime/freed_memory.cpp), small blocks are put together as they are freed. Left to itself the C
/// library saves that up, and one handler pays for a hundred thousand that others have freed.
inline const int frees_as_a_broker = ::mallopt(M_MXFAST, 0);

/// The C library files freed blocks away when a large one is asked for next, ten thousand at a time. Those that a
/// test's preparation has left are not the first handler's work.
inline void file_freed_blocks() {
  for (int round = 0; round < 100; ++round) {
    void* volatile block = std::malloc(32 << 10);
    std::free(block);
  }
}

inline void watch_turns(SimNode& machine) {
  file_freed_blocks();
  machine.longest_handler();
}

inline void check_turns(SimNode& machine) {
  const auto longest = machine.longest_handler();
  CAPTURE(longest.name, longest.cpu_us);
  CHECK(longest.cpu_us > 0);
  CHECK(longest.cpu_us < most_us);
}

}  // namespace braid::test
