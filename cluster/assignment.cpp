// Braid, Apache-2.0.
#include "cluster/assignment.hpp"

#include "cluster/member_link.hpp"

namespace braid::cluster {

Assignment assignment_of(const MemberStatus* status, NodeId own, ShardId shard) {
  if (status == nullptr) return Assignment::only(own);
  Assignment assignment{status->loans->of(shard).borrower.value_or(status->data_node().value_or(own))};
  if (const ReplicaSet* set = status->loans->set_of(shard)) {
    assignment.replicas = set->found.members;
    assignment.in_sync = set->found.in_sync;
  } else if (status->data) {
    assignment.replicas = status->data->copies;
    assignment.replicas.insert(status->data->moving.begin(), status->data->moving.end());
    for (const NodeId node : assignment.replicas)
      if (status->is_in_sync(node)) assignment.in_sync.insert(node);
  }
  assignment.replicas.insert(assignment.leader);
  if (const auto order = status->wishes.orders.find(shard); order != status->wishes.orders.end())
    assignment.preferred_leader = order->second.front();
  return assignment;
}

}  // namespace braid::cluster
