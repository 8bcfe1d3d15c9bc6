// Braid, Apache-2.0.
//
// The shards of a lane in which one node lacks batches that they share. Each at its own pace, every shard would send
// them again, and a copy even for every queue: a hundred times what the leader has. So they go in steps together,
// through the history or through their queues' logs. Those furthest behind go first.
#pragma once

#include "cluster/raft/output.hpp"
#include "cluster/shards/queue_merge.hpp"

namespace braid::cluster {

class Lane;
class ShardReplica;

/// Of a leader's offer whose queues come with those of other shards.
struct JointOffer {
  raft::ReplicaId follower;
  JointPiece sent;
  std::shared_ptr<QueueMerge::Part> part{};  ///< from the follower's first fetch to its last entry
  bool is_next_wanted = false;
  std::uint32_t repeats = 0;  ///< of `sent`
};

class Convoy {
 public:
  Convoy(Lane& lane, NodeId node);

  /// The first entry for it has the shared body of that number.
  void load_later(ShardReplica& replica, const raft::LoadRequest& request, std::uint64_t number);
  /// With the follower's first fetch; for as long as the replica keeps the offer.
  void copy(ShardReplica& replica, const std::shared_ptr<JointOffer>& offer, std::span<const LogRange> logs);
  /// Behind the replicas' turns. It may wake some of them again.
  void end_turn();
  void tick();

 private:
  struct Load {
    ShardReplica* replica;
    raft::LoadRequest request;
    std::uint64_t number;
  };
  struct Copy {
    ShardReplica* replica;
    std::weak_ptr<JointOffer> offer;
  };

  void step_through_history();
  /// False if the follower has yet to ask for some.
  bool send_pieces();
  void send_a_last_piece();
  void step_through_queues();

  Lane& lane_;
  const NodeId node_;
  std::vector<Load> loads_;
  std::vector<ShardReplica*> expected_;  ///< they had a part in the last step, and have not asked again
  std::uint32_t waited_ticks_ = 0;
  std::uint32_t held_ticks_ = 0;  ///< for shards that are about to join, less the ticks in which it was not
  bool is_held_ = false;
  std::vector<Copy> copies_;
  QueueMerge merge_;
  bool is_merging_ = false;
};

}  // namespace braid::cluster
