// Braid, Apache-2.0.
//
// For threads whose work may wait, so that the loops' need not. A low priority alone does not see to that: it makes a
// thread's turns rare, but once it has a core it may keep it until the system's next tick, for 4 ms. SCHED_IDLE is no
// different in that.
#pragma once

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <utility>

namespace braid {

/// From its first `begin_job` on a thread has a low priority. It calls `offer_core` between the steps of its work.
class GivingWay {
 public:
  static void begin_job() {
    waited_ = {};
    if (std::exchange(is_lowered_, true)) return;
    // SCHED_BATCH takes nobody's core when it wakes. Where the system refuses, the thread stays as it is.
    const sched_param none{};
    ::sched_setscheduler(0, SCHED_BATCH, &none);
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNiceness);
  }

  static void offer_core() {
    const Clock::time_point now = Clock::now();
    if (now - offered_ < kOfferEvery || waited_ >= kLongestWait) return;
    ::sched_yield();
    offered_ = Clock::now();
    waited_ += offered_ - now;
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr int kNiceness = 10;
  static constexpr std::chrono::microseconds kOfferEvery{50};
  /// For one job. Each offer that is taken costs a whole turn, so on a core that is never free it would starve.
  static constexpr std::chrono::milliseconds kLongestWait{20};

  static inline thread_local bool is_lowered_ = false;
  static inline thread_local Clock::time_point offered_;
  static inline thread_local Clock::duration waited_{};
};

}  // namespace braid
