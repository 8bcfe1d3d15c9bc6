// Braid, Apache-2.0.
//
// All replicas of a shard store the same, on disks that need not be alike. A node whose disk is low is either *spared*:
// it takes no more batches, falls behind, and gets copies when it has room. Or it is needed, and publishers wait for
// it. A full disk would take the node from the catalog too, and keep it from hearing of deletions.
//
// This is only about room. Whatever it says, a commit takes a majority.
#pragma once

#include <algorithm>

#include "cluster/shards/replica_set.hpp"

namespace braid::cluster {

struct DiskRooms {
  std::set<NodeId> low{}, roomy{};      ///< the nodes that are in reach and not stalled, by their word in the catalog
  Followers keepers{};                  ///< as the catalog has them
  bool are_most_keepers_short = false;  ///< their disks are scarce, or worse

  /// Whether the others are a majority that is in sync and has room.
  bool can_do_without(NodeId node, const Followers& replicas) const {
    const auto counts = [&](NodeId other) { return other != node && roomy.contains(other); };
    return 2 * std::ranges::count_if(replicas.in_sync, counts) > std::ssize(replicas.voters);
  }
  friend bool operator==(const DiskRooms&, const DiskRooms&) = default;
};

}  // namespace braid::cluster
