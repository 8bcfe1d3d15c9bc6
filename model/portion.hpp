// Braid, Apache-2.0.
//
// Large work is done in portions, so that it holds nobody up, and what goes wrong mostly does so between two of them.
// The few clients of a simulation would never get to a second one: there portions are made tiny (docs/simulation.md).
#pragma once

#include <algorithm>
#include <cstdint>

namespace braid {

/// In things: messages, sessions, rows. Only a simulation, which has one thread, sets it.
inline std::uint64_t largest_portion = UINT32_MAX;

/// `usual`, unless that is more than the largest. `each`: what a thing counts, where the unit is bytes or steps.
template <class Number>
Number portion(Number usual, std::uint64_t each = 1) {
  return static_cast<Number>(std::min(static_cast<std::uint64_t>(usual), largest_portion * each));
}

}  // namespace braid
