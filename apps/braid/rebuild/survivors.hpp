// Braid, Apache-2.0.
//
// The data directories that are left of a cluster, and what can be recovered from them.
#pragma once

#include "apps/braid/rebuild/stored_node.hpp"
#include "cluster/nodes/identity.hpp"

namespace braid::cli {

struct Survivor {
  std::string directory;
  std::shared_ptr<void> lock;
  NodeId node;
  cluster::Charter charter;
  raft::Position catalog_end;  ///< Of the catalog's log.
  StoredNode shards;
};

/// Locks and reads the directory of a stopped node, without changing it.
Survivor open_survivor(const std::string& directory);
/// Fails unless they are different nodes of one cluster.
void check_same_cluster(const std::vector<Survivor>& survivors);

struct RecoveryPlan {
  const Survivor* catalog = nullptr;           ///< It has the longest log of the catalog.
  std::vector<const StoredReplica*> replicas;  ///< The longest log of each shard that some survivor has.
  std::map<const Survivor*, std::size_t> shards_taken;
  /// Each shard is in one of these. A complete one has everything that was acknowledged.
  std::vector<ShardId> complete, maybe_truncated, lost;
};

/// There is at least one survivor.
RecoveryPlan plan_recovery(const std::vector<Survivor>& survivors);

}  // namespace braid::cli
