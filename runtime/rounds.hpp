// Braid, Apache-2.0.
//
// What is done regularly whether or not there are clients keeps one beat, that of the loop's own report to the metrics
// and the probes. So a loop that has nothing to do has one round a second, not one for each.
#pragma once

#include <cstdint>

#include "runtime/loop.hpp"

namespace braid {

/// From now until the clock is at the next multiple of `period_ms`: 1 to `period_ms`.
inline std::int64_t until_next_round(const Loop& loop, std::int64_t period_ms) {
  return period_ms - loop.now_ms() % period_ms;
}

}  // namespace braid
