// Braid, Apache-2.0.
//
// What is done regularly whether or not there are clients keeps one beat, that of the loop's own report to the metrics
// and the probes. So a loop that has nothing to do has one round a second, not one for each.
#pragma once

#include <cstdint>
#include <numeric>

#include "runtime/loop.hpp"

namespace braid {

inline constexpr std::int64_t kRoundEveryMs = 1000;

/// The wait, 1 to `period_ms`, of what is done every `period_ms`. Whole seconds end at a round, and so are less than
/// one second short the first time; other periods meet the rounds as often as they can.
inline std::int64_t until_next_round(const Loop& loop, std::int64_t period_ms) {
  return period_ms - loop.now_ms() % std::gcd(period_ms, kRoundEveryMs);
}

}  // namespace braid
