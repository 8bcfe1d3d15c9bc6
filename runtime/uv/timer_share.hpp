// Braid, Apache-2.0.
//
// Timers that were set one by one may all be due together: the keep-alives of a fleet that has lost its network, the
// tokens that end at midnight. When they have had their share of a turn, only a few more of each kind fire in it. A
// kind is a place in the code that sets timers, so the cluster's ticks wait for no crowd.
#pragma once

#include <typeinfo>
#include <unordered_map>

#include "runtime/coarse_clock.hpp"

namespace braid {

class TimerShare {
 public:
  explicit TimerShare(std::int64_t share_us) : until_us_(coarse_now_us() + share_us) {}

  bool admits(const std::type_info& kind) { return coarse_now_us() < until_us_ || ++beyond_[&kind] <= kFewMore; }

 private:
  static constexpr std::size_t kFewMore = 16;

  const std::int64_t until_us_;
  std::unordered_map<const std::type_info*, std::size_t> beyond_;
};

}  // namespace braid
