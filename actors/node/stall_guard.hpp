// Braid, Apache-2.0.
//
// A loop that has stood still (SIGSTOP, swapping, a starved container) finds old requests, and has an old catalog. So
// it reads from no client until a majority has confirmed its catalog, or for four seconds.
//
// A loop that begins is late too: its users and ACLs are those from before the node read its journals. It waits only
// while the catalog's leader is reachable. Otherwise it would learn nothing, and keep clients from asking another node.
#pragma once

#include <memory>

#include "cluster/read_barrier.hpp"
#include "runtime/holding_network.hpp"

namespace braid {

class StallGuard {
 public:
  /// It outlives the turning of its loop.
  StallGuard(Loop& loop, HoldingNetwork& network, cluster::MemberLink& link, cluster::ReadBarrier& barrier)
      : loop_(loop), network_(network), link_(link), barrier_(barrier) {}

  /// Call it once on the loop. It repeats itself.
  void look();

 private:
  Loop& loop_;
  HoldingNetwork& network_;
  cluster::MemberLink& link_;
  cluster::ReadBarrier& barrier_;
  std::int64_t late_at_ms_ = INT64_MIN;
  /// It waits for a majority for so many more looks. They are counted, because the loop may stand still again.
  std::shared_ptr<int> looks_left_ = std::make_shared<int>(0);
  bool only_begins_ = false;  ///< That is why it waits, or why it did last.
};

}  // namespace braid
