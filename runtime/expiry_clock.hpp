// Braid, Apache-2.0.
//
// The time of day for whatever deletes by age. A clock that jumps ahead for some seconds (a wrong time server, a slip
// of the administrator) makes everything old at once, and what was deleted meanwhile does not come back with the right
// time. So a jump ahead counts only when it has lasted a while; until then time goes on as before. A step back counts
// at once: nothing is lost by keeping it longer.
//
// In a cluster it is also never later than the clocks of a majority, because a leader deletes for all replicas.
//
// Not for times that clients see.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "model/ids.hpp"
#include "runtime/loop.hpp"

namespace braid {

class ExpiryClock {
 public:
  static constexpr std::int64_t kBelievedAfterMs = 5 * 60 * 1000;

  /// The majority's time of day less the loops' monotonic time, or `kNoLimit` while this node is not ahead of it.
  using Limit = std::atomic<std::int64_t>;
  static constexpr std::int64_t kNoLimit = INT64_MAX;

  explicit ExpiryClock(const Loop& loop) : loop_(loop) {}
  /// `limit` has to outlive the clock's use.
  void obey(const Limit& limit) { limit_ = &limit; }

  /// What ages are compared with.
  Timestamp now() {
    const Timestamp own = at(loop_.wall_clock());
    const std::int64_t limit = limit_ ? limit_->load(std::memory_order_relaxed) : kNoLimit;
    return limit == kNoLimit ? own : std::min(own, Timestamp(loop_.now_ms() + limit));
  }
  /// What arrivals are stamped with. It ignores the limit: of two nodes, the other may be the one that is wrong.
  Timestamp at(Timestamp wall) {
    if (wall.value - last_.value > kSlackMs || wall < last_) return judge(wall);
    jumped_at_ms_ = -1;
    return last_ = wall;
  }

 private:
  /// More than this between two looks may be a jump; less is how clocks are kept right.
  static constexpr std::int64_t kSlackMs = 1000;
  Timestamp judge(Timestamp wall);

  const Loop& loop_;
  const Limit* limit_ = nullptr;
  Timestamp last_{-1};              ///< what was said last
  std::int64_t ahead_of_loop_ = 0;  ///< time of day, less the loop's monotonic time, as believed
  std::int64_t jumped_at_ms_ = -1;  ///< when the clock was first seen ahead of that; -1: it is not
};

}  // namespace braid
