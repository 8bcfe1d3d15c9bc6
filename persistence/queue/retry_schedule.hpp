// Braid, Apache-2.0.
//
// The messages of a queue that wait for a delayed retry, by the time at which they are ready again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "persistence/queue/types.hpp"

namespace braid {

/// Returns 0 if the message does not wait. `deliveries` includes the present return, if that counts.
inline std::int64_t retry_delay_ms(const DelayedRetry& retry, bool has_failed, std::uint32_t deliveries) {
  if (retry.type != RetryType::all && retry.type != (has_failed ? RetryType::failed : RetryType::returned)) return 0;
  return std::min(retry.min_ms * std::max<std::int64_t>(deliveries, 1), std::max(retry.max_ms, retry.min_ms));
}

class RetrySchedule {
 public:
  struct Range {
    std::uint8_t priority = 0;
    std::uint32_t count = 1;
    Offset first;
  };

  /// The delay begins at the next call of `start_delays`, because a queue learns the time only when it is pumped.
  void add(std::uint8_t priority, Offset offset, std::int64_t delay_ms) {
    if (!added_.empty()) {
      auto& [its_delay_ms, last] = added_.back();
      if (its_delay_ms == delay_ms && last.priority == priority && last.first.value + last.count == offset.value &&
          last.count < kLongestRange) {
        ++last.count;
        return;
      }
    }
    added_.push_back({delay_ms, {priority, 1, offset}});
  }

  void start_delays(Timestamp now) {
    for (const auto& [delay_ms, range] : std::exchange(added_, {})) waiting_.emplace(now.value + delay_ms, range);
  }

  /// Takes out a range whose time has come. If too many wait, the next one is due early, which bounds the memory.
  std::optional<Range> take_due(Timestamp now) {
    if (waiting_.empty() || (waiting_.begin()->first > now.value && waiting_.size() <= kMaxRanges)) return std::nullopt;
    return waiting_.extract(waiting_.begin()).mapped();
  }

  std::optional<Timestamp> next_due() const {
    return waiting_.empty() ? std::nullopt : std::optional(Timestamp(waiting_.begin()->first));
  }
  bool empty() const { return added_.empty() && waiting_.empty(); }
  std::uint64_t memory_bytes() const { return (added_.size() + waiting_.size()) * kBytesOfRange; }

 private:
  static constexpr std::uint32_t kLongestRange = 1024;
  static constexpr std::size_t kMaxRanges = 1'000'000, kBytesOfRange = 64;

  std::vector<std::pair<std::int64_t, Range>> added_;
  std::multimap<std::int64_t, Range> waiting_;
};

}  // namespace braid
