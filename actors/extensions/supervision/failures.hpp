// Braid, Apache-2.0.
//
// What a supervisor remembers about failures: how long to wait, and when to give up on a message.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace braid {

class RestartBackoff {
 public:
  static constexpr std::int64_t kFirstMs = 100, kLongestMs = 30'000;
  /// A failure after this long without one waits only as long as the first.
  static constexpr std::int64_t kCalmMs = 60'000;

  /// Returns the delay before the next start.
  std::int64_t note_failure(std::int64_t now_ms) {
    delay_ms_ = delay_ms_ == 0 || now_ms - restarted_ms_ >= kCalmMs ? kFirstMs : std::min(2 * delay_ms_, kLongestMs);
    restarted_ms_ = now_ms + delay_ms_;
    return delay_ms_;
  }

 private:
  std::int64_t delay_ms_ = 0, restarted_ms_ = 0;
};

/// The failures of one ordered input. Only its first unhandled message can be failing.
class InputFailures {
 public:
  /// For this long after a dead letter, attempts follow each other at once. Otherwise a publisher of bad messages could
  /// hold up everybody else's.
  static constexpr std::int64_t kHurryMs = 10'000;

  /// Returns the delay before the next attempt.
  std::int64_t note_failure(std::uint64_t position, std::string reason, std::int64_t allowed, std::int64_t now_ms) {
    if (!is_failing(position)) {
      attempts_ = 0;
      backoff_ = {};
    }
    position_ = position;
    reason_ = std::move(reason);
    ++attempts_;
    return attempts_ >= allowed || is_hurried(now_ms) ? 0 : backoff_.note_failure(now_ms);
  }
  void note_dead_letter(std::int64_t now_ms) { hurried_until_ms_ = now_ms + kHurryMs; }

  bool is_hurried(std::int64_t now_ms) const { return now_ms < hurried_until_ms_; }
  bool is_failing(std::uint64_t position) const { return position_ == position; }
  bool is_exhausted(std::uint64_t position, std::int64_t allowed) const {
    return is_failing(position) && attempts_ >= allowed;
  }
  std::int64_t attempts() const { return attempts_; }
  const std::string& reason() const { return reason_; }

 private:
  std::optional<std::uint64_t> position_;
  std::int64_t attempts_ = 0, hurried_until_ms_ = INT64_MIN;
  std::string reason_;
  RestartBackoff backoff_;
};

/// It outlives the instances of one shard on one node.
struct ShardFailures {
  RestartBackoff backoff;
  std::map<std::string, InputFailures> followed;  ///< The key names a partition of a topic.
};

}  // namespace braid
