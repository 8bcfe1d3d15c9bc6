// Braid, Apache-2.0.
//
// A replica that is wanted no more gives its room back. The catalog's word only makes it ask: that may be old, or ahead
// of the shard. It goes when a leader vouches for an entry at which it is no member, and it has nothing behind that.
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"

namespace braid::cluster {

bool ShardReplica::is_kept_here() const {
  const NodeId own = lane_.order().own.node;
  return keepers().empty() || keepers().contains(own) || wanted_leader() == own;
}

bool ShardReplica::ask_to_leave() {
  if (!is_to_leave() || !loan_.has_leader()) return false;
  send({wanted_leader(), 0}, LeaveWanted{});
  return true;
}

void ShardReplica::grant_leave(raft::ReplicaId to) {
  if (leads() && !mark_.members.is_member(to) && !raft_->log().members().is_member(to))
    send(to, LeaveGranted{applied_});
}

void ShardReplica::leave(raft::Position as_of) {
  end_turn();
  if (!is_to_leave() || raft_->leadership()) return;
  if (as_of < std::max(raft_->log().last(), mark_.floor)) return;
  take_back(applied_.index);
  copy_.reset();
  has_found_logs_ = false;
  begin_empty(cuts_of_everything());
  lane_.status_changed();
}

}  // namespace braid::cluster
