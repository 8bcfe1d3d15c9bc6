// Braid, Apache-2.0.
//
// One leader epoch of a shard on this node. Work that a shard service begins carries it, so that any thread can tell
// whether that work is still wanted, and so that other nodes can refuse it.
#pragma once

#include <atomic>
#include <memory>

#include "model/ids.hpp"

namespace braid {

struct Leadership {
  ShardId shard{0};
  LeaderEpoch epoch{0};
  /// The epoch has begun with the start of a single node, and not with an election.
  bool is_initial = true;
  NodeId former_leader{-1};
  /// If it is set, the epoch is over as soon as this is true. The cluster's services end on all loops at once.
  const std::atomic<bool>* is_lost_with = nullptr;
};

class ShardEpoch : public Leadership {
 public:
  explicit ShardEpoch(const Leadership& leadership) : Leadership(leadership) {}

  /// It turns true before any request of the shard's services fails for that reason.
  bool is_over() const { return has_ended_ || (is_lost_with && *is_lost_with); }
  bool has_ended() const { return has_ended_; }
  void end() { has_ended_ = true; }

 private:
  std::atomic<bool> has_ended_ = false;
};
using ShardEpochRef = std::shared_ptr<const ShardEpoch>;

}  // namespace braid
