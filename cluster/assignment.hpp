// Braid, Apache-2.0.
//
// A shard's leader and replicas as the catalog has them. The admin API shows these for shards and partitions.
#pragma once

#include <optional>
#include <set>

#include "model/ids.hpp"

namespace braid::cluster {

struct MemberStatus;

struct Assignment {
  NodeId leader;
  /// The nodes that hold the shard or are receiving it.
  std::set<NodeId> replicas{};
  /// The replicas that have caught up. Shards that share one replica set are tracked together: a node that lags in one
  /// of them counts as lagging in all.
  std::set<NodeId> in_sync{};
  /// The leader that an operator has asked for.
  std::optional<NodeId> preferred_leader{};

  /// The assignment of data that only one node has.
  static Assignment only(NodeId node) { return {node, {node}, {node}}; }
};

/// `status` is null on a node that is in no cluster. That node is `own`.
Assignment assignment_of(const MemberStatus* status, NodeId own, ShardId shard);

}  // namespace braid::cluster
