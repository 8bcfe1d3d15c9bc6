// Braid, Apache-2.0.
//
// What a node's member tells its lanes, from the catalog; and what they tell it.
#pragma once

#include <set>
#include <string>

#include "cluster/raft/types.hpp"
#include "cluster/shards/disk_rooms.hpp"
#include "cluster/shards/loans.hpp"
#include "persistence/journal/damaged_range.hpp"

namespace braid::cluster {

/// Of two only one votes, since both would have to be up. Else all do, the fourth too while a replica moves.
constexpr std::size_t voters_among_keepers(std::size_t keepers) {
  return keepers >= 3 ? keepers : 1;
}

/// What stands for a LaneOrder's fields of these names in one shard (`Loans::generations`).
struct Founding {
  std::uint64_t generation = 0;
  bool founds = false;
  friend bool operator==(const Founding&, const Founding&) = default;
};

struct LaneOrder {
  /// What a journal has of other values of these two is nobody's word: its replicas begin anew.
  std::uint64_t generation = 0;
  raft::ReplicaId own{};

  bool founds = false;         ///< shards that this node has no replica of begin here, on what its journals have
  std::set<NodeId> keepers{};  ///< who is to have those that are not apart; none: as it is
  std::vector<DamagedRange> suspects{};   ///< what the lanes before these could not read: a journal forgets it
  std::vector<DamagedRange> unpatched{};  ///< likewise, what they had not given up on
  std::uint64_t copy_bytes_per_second = UINT32_MAX;  ///< for all lanes of the node
  std::set<NodeId> enrolled{};  ///< all nodes of the cluster: who is among them and silent may come back
  std::map<ShardId, Founding> foundings{};
  DiskRooms rooms{};
  std::set<NodeId> in_sync{};      ///< These voters of the default replica set are, according to the catalog.
  bool is_second_in_sync = false;  ///< So is the one of two keepers that does not vote.
  bool may_serve = true;           ///< A new cluster waits until its first message can be on a majority of nodes.
  /// This run of the node serves only in later epochs, so that clients find out if it has lost records.
  LeaderEpoch first_epoch{0};

  Founding founding_of(ShardId shard) const {
    return foundings.contains(shard) ? foundings.at(shard) : Founding{generation, founds};
  }
  /// Another whenever any shard is founded anew.
  std::uint64_t all_generations() const {
    std::uint64_t sum = generation;
    for (const auto& [shard, founding] : foundings) sum += founding.generation;
    return sum;
  }
  friend bool operator==(const LaneOrder&, const LaneOrder&) = default;
};

/// One time in which a node serves a shard.
struct Tenure {
  LeaderEpoch epoch{0};
  std::uint32_t number = 0;  ///< See ShardReplica::tenure.
  friend bool operator==(const Tenure&, const Tenure&) = default;
};

/// Of a lane, or of all of a node's.
struct LaneStatus {
  std::uint64_t generation = 0;
  std::optional<Tenure> service_shard{};  ///< It is set while the node serves that shard.
  std::optional<Followers> followers{};   ///< Of the shards that it leads in the default replica set, if any.
  bool lacks_assigned_copy = false;       ///< It is to lead a shard of which it has no whole replica.
  std::size_t without_copy = 0;           ///< shards that have no whole replica here, but for those apart
  bool has_copies = false;                ///< whole or not; or still their files
  std::vector<DamagedRange> damaged{};    ///< beyond patching
  std::vector<DamagedRange> being_patched{};
  bool has_disk_failed = false;
  DiskRoom room = DiskRoom::ample;
  /// Why the node has to restart, as when its journal has halted. It is empty otherwise.
  std::string ending{};
  /// Of two keepers, that which does not vote has not caught up in some shard that this node leads.
  bool is_second_behind = false;
  SetReports apart{};        ///< these are not in `followers`
  bool lacks_apart = false;  ///< the catalog counts on a replica of a shard apart that is not whole here
  Remains remains{};
  bool needs_low_disk = false;    ///< of some voter, in a shard that it serves
  std::set<ShardId> in_memory{};  ///< It serves these shards, and has some of their records only in memory.

  /// Two lanes as one.
  void add(const LaneStatus& other);
  friend bool operator==(const LaneStatus&, const LaneStatus&) = default;
};

/// For the metrics.
struct LaneFigures {
  std::uint64_t led = 0, followed = 0, without_copy = 0;  ///< shards
  std::uint64_t under_replicated = 0;                     ///< of those that it leads
  std::uint64_t terms_won = 0, tail_bytes = 0, copied_bytes = 0;
};

}  // namespace braid::cluster
