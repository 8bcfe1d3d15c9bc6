// Braid, Apache-2.0.
//
// A replica on a disk that is low, and the leader of one (disk_rooms.hpp).
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {

bool ShardReplica::may_fall_behind(NodeId node) const {
  return node != wanted_leader();
}

bool ShardReplica::can_spare(NodeId node) const {
  const DiskRooms& rooms = lane_.order().rooms;
  return may_fall_behind(node) && rooms.can_do_without(node, set_ ? set_->found : rooms.keepers);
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
  const bool is_newcomer = set_ && !set_->found.voters.contains(id().node);
  return lane_.options().room() <= (is_newcomer ? DiskRoom::low : DiskRoom::exhausted) || is_spared();
}

/// As the rest of a burst does that the others have taken before they were low. For less it rather stays in sync.
bool ShardReplica::would_fill_disk(const raft::Append& append) const {
  constexpr std::size_t much_bytes = 256 << 10;
  if (lane_.options().room() != DiskRoom::exhausted || !may_fall_behind(id().node)) return false;
  std::size_t bytes = 0;
  for (const raft::Entry& entry : append.entries) bytes += entry.size_bytes();
  return bytes >= much_bytes &&
         mark_.members.has_majority([this](raft::ReplicaId voter) { return lane_.options().is_in_reach(voter.node); });
}

/// A drop or a log start would wait behind the batches that it does not take; the offer of a copy tells of both. It
/// turns to that only when a majority has more than its own log, so those that can still be elected are a majority.
bool ShardReplica::declines_for_room(raft::ReplicaId from, Term term, const raft::Append& append) {
  const auto is_batch = [](const raft::Entry& it) {
    return std::holds_alternative<ShardBatch>(to_journal(it)->content);
  };
  const bool is_passed = append.commit > raft_->log().last().index;
  if (!(is_spared() || (is_passed && would_fill_disk(append))) || std::ranges::none_of(append.entries, is_batch))
    return false;
  end_turn();
  if (raft_ && has_copy() && raft_->leader() == from && raft_->term() == term && is_passed) {
    BRAID_LOG_LIMITED(warning, "cluster", {},
                      "the disk is low: this node falls behind the others until it has free space");
    begin_copying({}, [] {});
  }
  return true;
}

}  // namespace braid::cluster
