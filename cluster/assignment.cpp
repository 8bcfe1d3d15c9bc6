// Braid, Apache-2.0.
#include "cluster/assignment.hpp"

#include "cluster/member_link.hpp"

namespace braid::cluster {

Assignment assignment_of(const MemberStatus* status, NodeId own, ShardId shard) {
  if (status == nullptr) return Assignment::only(own);
  Assignment assignment{status->loans->of(shard).leader};
  if (const ReplicaSet* set = status->loans->set_of(shard)) {
    assignment.replicas = set->found.members;
    assignment.in_sync = set->found.in_sync;
  } else if (status->default_set) {
    assignment.replicas = status->default_set->copies;
    assignment.replicas.insert(status->default_set->moving.begin(), status->default_set->moving.end());
    for (const NodeId node : assignment.replicas)
      if (status->is_in_sync(node)) assignment.in_sync.insert(node);
  }
  if (assignment.leader != kNoLeader) assignment.replicas.insert(assignment.leader);
  if (const auto order = status->wishes.orders.find(shard); order != status->wishes.orders.end())
    assignment.preferred_leader = order->second.front();
  return assignment;
}

}  // namespace braid::cluster
