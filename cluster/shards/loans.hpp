// Braid, Apache-2.0.
//
// The assignments of the shards: which node leads each, in which leader epoch, and which have a replica set of their
// own. The balancer makes them (actors/member/balancer.hpp).
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/shards/replica_set.hpp"
#include "model/disk_room.hpp"
#include "model/ids.hpp"

namespace braid::cluster {

/// Its leader runs the cluster's services, and its replicas are always the default replica set.
inline constexpr ShardId kServiceShard{0};

inline constexpr NodeId kNoLeader{-1};

/// The assignment of one shard.
struct Loan {
  NodeId leader = kNoLeader;  ///< A shard lacks one only in a new generation, and after an upgrade.
  LeaderEpoch epoch{0};

  bool has_leader() const { return leader != kNoLeader; }
  friend bool operator==(const Loan&, const Loan&) = default;
};

/// A fact of the catalog.
struct Loans {
  std::uint64_t generation = 0;           ///< of the shards; loans of another are void, but for those of shards apart
  std::uint64_t changes = 0;              ///< It is 0 until a shard has left the node that began this generation.
  std::vector<Loan> shards{};             ///< by shard
  std::map<ShardId, ReplicaSet> apart{};  ///< each of them has a leader
  /// Of shards that were founded anew on their own, or were apart when all others were.
  std::map<ShardId, std::uint64_t> generations{};
  /// Of the shards after the end of `shards`. A single node leads all in this way. It is not stored.
  Loan others{};

  /// Null: the keepers have it.
  const ReplicaSet* set_of(ShardId shard) const {
    const auto found = apart.find(shard);
    return found == apart.end() ? nullptr : &found->second;
  }
  Loan of(ShardId shard) const { return shard.value < shards.size() ? shards[shard.value] : others; }
  std::size_t count_of(NodeId node) const {
    return static_cast<std::size_t>(std::ranges::count(shards, node, &Loan::leader));
  }
  friend bool operator==(const Loans&, const Loans&) = default;
};

/// Checksums of settings that a node has for itself, and should have as the others do, by their names.
using Setup = std::map<std::string, std::uint32_t>;

/// What a node tells the balancer through the catalog.
struct Borrower {
  NodeId node;
  bool is_willing = false;               ///< It is able, has a sound disk with room, and reaches the voters.
  std::optional<Followers> followers{};  ///< of the shards that it leads in the default replica set
  bool has_copies = false;               ///< of any shard
  SetReports apart{};
  Remains remains{};
  DiskRoom room = DiskRoom::ample;
  Setup setup{};
  bool lacks_copies = false;  ///< It votes in the default replica set, and lacks some of those shards.
  /// It leads these shards, and a move would lose records with durability `memory` or end connections.
  std::set<ShardId> in_memory{};
  bool is_able = false;  ///< It runs, does not stop, and has the shards that are assigned to it.
  bool has_failed_lately =
      false;                      ///< Its disk has. It gets no shards for a while, unless an operator gives it shard 0.
  bool is_second_behind = false;  ///< See LaneStatus.
  std::uint64_t generation = 0;   ///< What it says of shards is about this generation.
  LeaderEpoch first_epoch{0};     ///< See LaneOrder.
  friend bool operator==(const Borrower&, const Borrower&) = default;
};

}  // namespace braid::cluster
