// Braid, Apache-2.0.
//
// What has passed through a queue since this node began to host it. Rates need no timer: events are counted in periods
// of five seconds, and the rate is that of the last whole period.
#pragma once

#include <array>
#include <cstdint>

namespace braid {

class QueueTraffic {
 public:
  /// `discarded` messages have left without an acknowledgement: to a no-ack consumer, by a limit, or rejected.
  enum class Event : std::uint8_t { published, delivered, redelivered, acknowledged, discarded };
  struct Figure {
    std::uint64_t count = 0;
    double per_second = 0;
  };
  using Figures = std::array<Figure, 5>;  ///< By Event.

  void add(Event event, std::uint64_t count, std::int64_t now_ms) {
    if (const std::int64_t period = now_ms / kPeriodMs; period != period_) {
      for (Counter& each : counters_) each = {each.total, 0, period == period_ + 1 ? each.current : 0};
      period_ = period;
    }
    Counter& counter = counters_[static_cast<std::size_t>(event)];
    counter.total += count;
    counter.current += count;
  }

  Figures figures(std::int64_t now_ms) const {
    const std::int64_t age = now_ms / kPeriodMs - period_;
    Figures all;
    for (std::size_t i = 0; i < all.size(); ++i) {
      const std::uint64_t last = age == 0 ? counters_[i].previous : age == 1 ? counters_[i].current : 0;
      all[i] = {counters_[i].total, static_cast<double>(last) * 1000 / kPeriodMs};
    }
    return all;
  }

 private:
  static constexpr std::int64_t kPeriodMs = 5000;
  struct Counter {
    std::uint64_t total = 0, current = 0, previous = 0;
  };

  std::array<Counter, 5> counters_{};
  std::int64_t period_ = 0;
};

}  // namespace braid
