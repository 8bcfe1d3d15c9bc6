// Braid, Apache-2.0.
//
// A replica on a disk that is low, and the leader of one (disk_rooms.hpp).
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {

/// Never the data node in a shard that may come home: nobody else would lead it then, not even to delete.
bool ShardReplica::can_spare(NodeId node) const {
  const LaneOrder& order = lane_.order();
  if (node == wanted_leader() || (!set_ && node == order.leader.value_or(node))) return false;
  return order.rooms.can_do_without(node, set_ ? set_->found : order.rooms.keepers);
}

bool ShardReplica::is_spared() const {
  return lane_.options().room() <= DiskRoom::low && can_spare(id().node);
}

bool ShardReplica::needs_low_disk() const {
  const std::set<NodeId>& low = lane_.order().rooms.low;
  return !low.empty() && serves() && std::ranges::any_of(mark_.members.voters, [&](raft::ReplicaId voter) {
    return low.contains(voter.node) && !can_spare(voter.node);
  });
}

bool ShardReplica::lacks_room_for_copy() const {
  const bool is_newcomer = set_ ? !set_->found.voters.contains(id().node) : guest() == id().node;
  return lane_.options().room() <= (is_newcomer ? DiskRoom::low : DiskRoom::exhausted) || is_spared();
}

/// A drop or a log start would wait behind the batches that it does not take; the offer of a copy tells of both. It
/// turns to that only when a majority has more than its own log, so those that can still be elected are a majority.
bool ShardReplica::declines_for_room(raft::ReplicaId from, Term term, const raft::Append& append) {
  const auto is_batch = [](const raft::Entry& it) {
    return std::holds_alternative<ShardBatch>(to_journal(it)->content);
  };
  if (!is_spared() || std::ranges::none_of(append.entries, is_batch)) return false;
  end_turn();
  if (raft_ && has_copy() && raft_->leader() == from && raft_->term() == term &&
      append.commit > raft_->log().last().index) {
    BRAID_LOG_LIMITED(warning, "cluster", {}, "the disk is low: this node falls behind the others until it has room");
    begin_copying({}, [] {});
  }
  return true;
}

}  // namespace braid::cluster
