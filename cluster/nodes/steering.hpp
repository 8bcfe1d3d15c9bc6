// Braid, Apache-2.0.
//
// From who is a member to who should be, one step at a time. A living replica is moved by adding before removing, a
// dead one by removing before adding: either way the majority is never harder to get than it was. A shard's
// leader takes only those for dead that cannot come back (cluster/shards/replica_leading.cpp).
#pragma once

#include <functional>
#include <set>

#include "cluster/nodes/roster.hpp"
#include "cluster/raft/membership.hpp"

namespace braid::cluster {

/// An even number survives no more failures than the odd one below it.
constexpr std::size_t voters_among(std::size_t nodes) {
  return nodes >= 5 ? 5 : nodes >= 3 ? 3 : 1;
}

struct MemberStep {
  raft::MemberChange change;
  ReplicaId replica;
};

/// The steps that are right now, the most urgent first. The leader takes the first that Raft does not refuse. All that
/// are enrolled become members, and `voters` of those that may vote become voters.
std::vector<MemberStep> steps_towards(const Roster& roster, std::size_t voters, const raft::Membership& members,
                                      const std::function<bool(ReplicaId)>& is_alive);

/// `chosen`, filled up to `count`: each time with the first of the candidates whose rack has the fewest so far. Nodes
/// that name no rack share one. The rule for the shards' keepers and for the catalog's voters.
std::vector<NodeId> spread_over_racks(const Roster& roster, std::vector<NodeId> chosen, std::vector<NodeId> candidates,
                                      std::size_t count);

/// `steps_towards` for the catalog, whose leader chooses the voters itself. When nothing else is to do, a vote moves to
/// a rack that has two fewer than another: a learner there is promoted, and then the voter too many becomes a learner.
/// Each move makes the racks more even, and none is made because a node is down or drained, so none is taken back.
std::vector<MemberStep> steps_of_catalog(const Roster& roster, const raft::Membership& members, ReplicaId leader,
                                         const std::set<NodeId>& drained,
                                         const std::function<bool(ReplicaId)>& is_alive);

/// The rack without which three or more voters have no majority, if the cluster has another.
std::optional<std::string> indispensable_rack(const Roster& roster, const raft::Membership& members);

}  // namespace braid::cluster
