// Braid, Apache-2.0.
//
// A loop whose timers are late has stood still, and judges nobody's silence for a while (runtime/catching_up.hpp). But
// one that is overloaded is late again and again, and reads its sockets in between: it would keep the dead for as long
// as that lasts. So short delays count only until they have become its pace.
#pragma once

#include <cstdint>

namespace braid {

class Standstills {
 public:
  /// It needs so long to read all sockets, and for what was in them to reach the actors of other loops.
  static constexpr std::int64_t kCatchUpMs = 1000;

  /// Of a timer that fires. True: the loop has to catch up from now on.
  bool note(std::int64_t due_ms, std::int64_t now_ms) {
    if (due_ms >= now_ms - kShortMs) return false;
    if (due_ms > late_at_ms_ + kCatchUpMs || due_ms < now_ms - kLongMs) late_since_ms_ = now_ms;
    late_at_ms_ = now_ms;
    return now_ms - late_since_ms_ < kPaceAfterMs;
  }

 private:
  static constexpr std::int64_t kShortMs = 250, kLongMs = 2000, kPaceAfterMs = 10'000;
  std::int64_t late_at_ms_ = INT64_MIN, late_since_ms_ = 0;
};

}  // namespace braid
