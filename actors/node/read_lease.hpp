// Braid, Apache-2.0.
//
// A data node that is cut off, or has stood still (SIGSTOP, swapping, a starved container), may have a successor. No
// commit would stop it from confirming a message for which it knows no queue, or from calling an offset out of range.
// So a loop reads from clients only on a lease that is shorter than it takes to replace a node:
//
// - On the data node it counts from heartbeats that a majority of a shard has answered. The node was heard then, so if
//   it has been cut off since, the lease ends before a successor begins (actors/member/succession.hpp). That needs no
//   leader of the catalog, and no follower in particular.
// - Heartbeats say nothing of a way to the catalog's leader that fails alone. On a sign of that
//   (cluster/may_be_replaced.hpp) it asks a majority of the catalog first.
// - So does a loop of any node that is late: the answers that it finds are old, as are its clients' requests.
//   One that begins is late too: its users and rules are those from before the node read its journals. It waits only
//   while the catalog's leader is in reach: else it would learn nothing, and keep clients from asking another node.
//
// docs/cluster.md says what is left.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "cluster/read_barrier.hpp"
#include "runtime/holding_network.hpp"

namespace braid {

class ReadLease {
 public:
  /// As `LaneOptions::followed`, of any lane; nothing unless the node has residents in a cluster.
  using FollowedAt = std::function<std::optional<std::int64_t>()>;

  /// It outlives the turning of its loop. `is_deposed`: the node has the shard services, and knows that their term is
  /// over.
  ReadLease(
      Loop& loop, HoldingNetwork& network, cluster::MemberLink& link, cluster::ReadBarrier& barrier,
      std::function<bool()> is_deposed, FollowedAt followed_at_ms = [] { return std::optional<std::int64_t>(); })
      : loop_(loop),
        network_(network),
        link_(link),
        barrier_(barrier),
        is_deposed_(std::move(is_deposed)),
        followed_at_ms_(std::move(followed_at_ms)) {}

  /// On the loop: once to begin, and when `is_deposed` or `may_be_replaced` has become true. More often does no harm.
  void look();

 private:
  Loop& loop_;
  HoldingNetwork& network_;
  cluster::MemberLink& link_;
  cluster::ReadBarrier& barrier_;
  const std::function<bool()> is_deposed_;
  const FollowedAt followed_at_ms_;
  std::int64_t late_at_ms_ = INT64_MIN;
  bool serves_ = false, is_warned_ = false;  ///< at the last look
  /// For which it still waits for a majority. Counted, since the loop may stand still again.
  std::shared_ptr<int> looks_left_ = std::make_shared<int>(0);
  bool only_begins_ = false;  ///< that is why it waits, or did last
  TimerId next_look_;
};

}  // namespace braid
