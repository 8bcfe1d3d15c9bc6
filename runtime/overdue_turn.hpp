// Braid, Apache-2.0.
//
// One message for a thousand subscribers may be gigabytes to encrypt and to write, all of it due in the same turn.
#pragma once

#include <cstddef>

#include "runtime/coarse_clock.hpp"

namespace braid {

/// So much is written in an overdue turn too.
inline constexpr std::size_t kModestWriteBytes = 16 << 10;

/// The turn of this thread's loop has lasted for all its shares (runtime/uv/uv_loop.hpp). Work that has none is posted
/// then, and so stands in line. Never where time is simulated.
inline bool is_turn_overdue() {
  constexpr std::int64_t all_shares_us = 100'000;
  return coarse_now_us() - turn_began_us > all_shares_us;
}

}  // namespace braid
