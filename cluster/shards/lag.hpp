// Braid, Apache-2.0.
//
// A follower's lag in time (Kafka's replica.lag.time.max.ms). Heartbeats overtake entries, so one behind a narrow link
// answers at once and has everything seconds later. It is measured in rounds: how long it takes to get what was
// committed when the round began. Against the commit and not the log's end, so that a majority is never behind, however
// slow all are; and in the leader's ticks, so that a leader which has stood still blames nobody. Pure.
#pragma once

#include <cstdint>

#include "model/ids.hpp"

namespace braid::cluster {

/// Of a follower that lacks something that is committed.
class FollowerLag {
 public:
  explicit FollowerLag(RaftIndex commit) : goal_(commit) {}

  bool is_too_long() const { return is_too_long_; }

  void count_tick(RaftIndex match, RaftIndex commit) {
    if (match < goal_) {
      is_too_long_ |= ++ticks_ > too_long_ticks;
      return;
    }
    is_too_long_ &= ticks_ > close_ticks;
    goal_ = commit;
    ticks_ = 0;
  }

 private:
  /// Five seconds and one: far apart, so that a follower near either does not come and go.
  static constexpr std::uint32_t too_long_ticks = 20, close_ticks = 4;

  RaftIndex goal_;
  std::uint32_t ticks_ = 0;
  bool is_too_long_ = false;
};

}  // namespace braid::cluster
