// Braid, Apache-2.0.
//
// A node that has stood still (SIGSTOP, swapping, a starved container) may have a successor, and its sockets have
// requests that were sent behind what that has acknowledged. No commit would stop it from confirming a message for
// which it knows no queue, or from calling an offset out of range. So a loop reads from clients only on a lease that is
// shorter than it takes to replace a node. It renews that itself while it is on time; else it asks a majority first.
#pragma once

#include <functional>
#include <memory>

#include "cluster/read_barrier.hpp"
#include "runtime/holding_network.hpp"

namespace braid {

class ReadLease {
 public:
  /// It outlives the turning of its loop. `is_deposed`: the node has residents, and knows that their term is over.
  ReadLease(Loop& loop, HoldingNetwork& network, cluster::MemberLink& link, cluster::ReadBarrier& barrier,
            std::function<bool()> is_deposed)
      : loop_(loop), network_(network), link_(link), barrier_(barrier), is_deposed_(std::move(is_deposed)) {}

  /// On the loop: once to begin, and when `is_deposed` has changed.
  void look();

 private:
  Loop& loop_;
  HoldingNetwork& network_;
  cluster::MemberLink& link_;
  cluster::ReadBarrier& barrier_;
  const std::function<bool()> is_deposed_;
  std::int64_t until_ms_ = INT64_MAX;
  /// For which it still waits for a majority. Counted, since the loop may stand still again.
  std::shared_ptr<int> looks_left_ = std::make_shared<int>(0);
  TimerId next_look_;
};

}  // namespace braid
