// Braid, Apache-2.0.
//
// The values of several metrics over a fixed stretch of time. Time is divided into slots, and a new slot replaces the
// oldest one, so a ring never grows. A value that is not known is NaN.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/admin/history/metrics.hpp"

namespace braid::history {

class Ring {
 public:
  /// `metrics` outlives the ring.
  Ring(std::span<const Metric> metrics, std::int64_t slot_ms, std::int64_t slots);

  /// Records values that have held from `from_ms` to `to_ms`, which is the present. Several values in one slot are
  /// averaged. If the clock has been set back, what now lies in the future is dropped.
  void add(std::int64_t from_ms, std::int64_t to_ms, std::span<const float> values);
  /// Returns the mean, or for a peak the maximum, of the slots from the one of `from_ms` to before that of `to_ms`.
  float read(std::size_t metric, std::int64_t from_ms, std::int64_t to_ms) const;

 private:
  std::size_t index_of(std::int64_t slot, std::size_t metric) const;
  void move_to(std::int64_t slot);

  std::span<const Metric> metrics_;
  std::int64_t slot_ms_, slots_;
  std::int64_t newest_ = 0;  ///< The ring holds this slot and the `slots_ - 1` before it.
  std::vector<float> values_;
  std::vector<std::uint32_t> counts_;  ///< For each metric, this counts the values in the newest slot.
};

}  // namespace braid::history
