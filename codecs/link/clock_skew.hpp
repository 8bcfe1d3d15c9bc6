// Braid, Apache-2.0.
//
// Measures how far the other end's wall clock is ahead, from the Clock frames of both ends.
//
// A frame can wait for seconds on a thin line. So only the fastest frame in each direction counts, by the monotonic
// clocks, which also makes a step of a wall clock show at once. Both ends arrive at the same number, with opposite
// signs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "codecs/link/frames.hpp"

namespace braid::links {

class ClockSkew {
 public:
  /// Returns a frame if one is due: often at first, then seldom, and after a step of this end's wall clock.
  std::optional<Clock> next_frame(std::int64_t wall_ms, std::int64_t steady_ms, std::int64_t keep_alive_ms) {
    constexpr std::int64_t kLongestPauseMs = 60'000, kStepMs = 200;
    if (steady_ms < due_ms_ && std::abs(wall_ms - steady_ms - sent_base_ms_) < kStepMs) return std::nullopt;
    pause_ms_ = std::min(2 * pause_ms_, std::max(kLongestPauseMs, keep_alive_ms));
    due_ms_ = steady_ms + pause_ms_;
    sent_base_ms_ = wall_ms - steady_ms;
    return Clock{wall_ms, steady_ms, gap_ms_ ? *gap_ms_ + Clock::kGapBias : 0};
  }

  void take(const Clock& frame, std::int64_t steady_ms) {
    // Two monotonic clocks may drift apart by a millisecond in this time.
    constexpr std::int64_t kDriftMs = 5000;
    const std::int64_t gap_ms = steady_ms - frame.steady_ms;
    if (!gap_ms_) due_ms_ = steady_ms;
    gap_ms_ = gap_ms_ ? std::min(gap_ms, *gap_ms_ + (steady_ms - taken_ms_) / kDriftMs) : gap_ms;
    taken_ms_ = steady_ms;
    peer_ = frame;
  }

  /// Returns nothing before the first frame.
  std::optional<std::int64_t> peer_ahead_ms(std::int64_t wall_ms, std::int64_t steady_ms) const {
    if (!gap_ms_) return std::nullopt;
    const std::int64_t gap_ms = peer_.gap_ms == 0 ? *gap_ms_ : (*gap_ms_ - (peer_.gap_ms - Clock::kGapBias)) / 2;
    return (peer_.wall_ms - peer_.steady_ms) - (wall_ms - steady_ms) - gap_ms;
  }

 private:
  std::optional<std::int64_t> gap_ms_;
  Clock peer_;
  std::int64_t taken_ms_ = 0, due_ms_ = INT64_MIN, pause_ms_ = 250, sent_base_ms_ = 0;
};

}  // namespace braid::links
