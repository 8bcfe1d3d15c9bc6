// Braid, Apache-2.0.
//
// Decides how much a link's sender may have unacknowledged, and applies the rate limit.
//
// The window is what was acknowledged during the last two round trips. That keeps a line full, and lets the window
// double with each round trip until it is. It also keeps the queue in front of a thin line short, so that a topic of
// high priority does not wait long after a backlog that is already in the socket.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace braid::links {

class SendWindow {
 public:
  static constexpr std::size_t kMinBytes = 16 << 10, kMaxBytes = 4 << 20;

  /// A rate of 0 means no limit.
  explicit SendWindow(std::int64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  bool is_full(std::int64_t now_ms) { return in_flight_bytes_ >= window_bytes(now_ms); }

  std::size_t in_flight_bytes() const { return in_flight_bytes_; }

  /// The size that the next frame should have.
  std::size_t frame_bytes(std::int64_t now_ms) {
    const std::size_t quarter = window_bytes(now_ms) / 4;
    return bytes_per_second_ == 0 ? quarter : std::min(quarter, static_cast<std::size_t>(bytes_per_second_) / 2);
  }

  /// How long the rate limit delays the next frame.
  std::int64_t delay_ms(std::int64_t now_ms) const { return std::max<std::int64_t>(free_at_us_ / 1000 - now_ms, 0); }

  /// Counts a frame against the rate limit.
  void charge(std::size_t bytes, std::int64_t now_ms) {
    if (bytes_per_second_ == 0) return;
    free_at_us_ = std::max(free_at_us_, (now_ms - kBurstMs) * 1000) +
                  static_cast<std::int64_t>(bytes) * 1'000'000 / bytes_per_second_;
  }

  void note_sent(std::size_t bytes) { in_flight_bytes_ += bytes; }
  void note_abandoned(std::size_t bytes) { in_flight_bytes_ -= bytes; }

  void note_acknowledged(std::size_t bytes, std::int64_t sent_ms, std::int64_t now_ms) {
    in_flight_bytes_ -= bytes;
    shortest_round_trip_ms_ = std::min(shortest_round_trip_ms_, now_ms - sent_ms);
    if (acknowledged_.empty() || now_ms - acknowledged_.back().first >= kSampleMs)
      acknowledged_.emplace_back(now_ms, 0);
    acknowledged_.back().second += bytes;
    acknowledged_bytes_ += bytes;
  }

 private:
  static constexpr std::int64_t kBurstMs = 100, kSampleMs = 50, kMinPeriodMs = 500, kMaxRoundTripMs = 30'000;

  std::size_t window_bytes(std::int64_t now_ms) {
    const std::int64_t since_ms = now_ms - std::max(2 * shortest_round_trip_ms_, kMinPeriodMs);
    for (; !acknowledged_.empty() && acknowledged_.front().first < since_ms; acknowledged_.pop_front())
      acknowledged_bytes_ -= acknowledged_.front().second;
    return std::clamp(acknowledged_bytes_, kMinBytes, kMaxBytes);
  }

  const std::int64_t bytes_per_second_;
  std::int64_t free_at_us_ = INT64_MIN / 2, shortest_round_trip_ms_ = kMaxRoundTripMs;
  std::deque<std::pair<std::int64_t, std::size_t>> acknowledged_;
  std::size_t acknowledged_bytes_ = 0, in_flight_bytes_ = 0;
};

}  // namespace braid::links
