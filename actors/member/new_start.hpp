// Braid, Apache-2.0.
//
// A node that has to start anew reads the catalog first. When it may, and when its disk seems to hang over that. Pure.
#pragma once

#include <cstdint>
#include <memory>

namespace braid::member {

class NewStart {
 public:
  /// The reading lasts as long as somebody holds the result. Null: not now.
  std::shared_ptr<void> begin(std::int64_t now_ms) {
    if (!reading_.expired() || now_ms < started_at_ms_ + kAgainAfterMs) return nullptr;
    const auto reading = std::make_shared<char>();
    reading_ = reading;
    reading_since_ms_ = now_ms;
    return reading;
  }
  void note_started(std::int64_t now_ms) {
    reading_.reset();
    started_at_ms_ = now_ms;
  }
  bool waits_for_disk(std::int64_t now_ms) const {
    return !reading_.expired() && now_ms >= reading_since_ms_ + kDiskHangsAfterMs;
  }

 private:
  static constexpr std::int64_t kAgainAfterMs = 1000, kDiskHangsAfterMs = 300;

  std::weak_ptr<void> reading_;
  std::int64_t started_at_ms_ = 0, reading_since_ms_ = 0;
};

}  // namespace braid::member
