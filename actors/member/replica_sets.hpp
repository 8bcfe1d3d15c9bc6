// Braid, Apache-2.0.
//
// Which shards are kept apart (cluster/shards/replica_set.hpp), by whom, and who of those borrows them: pure rules.
// What was acknowledged is safe with any of their outcomes, since a shard's leader changes its members by Raft; but for
// a founding, which no rule begins while a majority of the voters belongs to the cluster.
#pragma once

#include <string>

#include "cluster/shards/loans.hpp"

namespace braid::member {

/// What the catalog's leader knows at one moment.
struct SetOutlook {
  struct Node {
    std::string rack{};
    bool is_reached = false;  ///< and it follows the catalog
    bool may_stay = false;    ///< by its role, and it is not drained
    bool is_fit = false;      ///< both, and willing to borrow
    bool is_steady = false;   ///< fit for a while: it may be given replicas
    bool is_awaited = false;  ///< fit a while ago at least: a copy to it is not given up
    bool is_trusted = false;  ///< steady, and has lately led what it borrowed: it may be given loans for balance
    cluster::Remains remains{};
    bool declines = false;  ///< to borrow, whether it may stay or not
  };
  std::map<NodeId, Node> nodes{};  ///< all of the cluster
  std::size_t replicas = 3;
  bool keeps_apart = false;    ///< else all go back to the keepers
  NodeId fallback{};           ///< It creates a shard again of which no replica is left.
  std::set<NodeId> keepers{};  ///< who are to vote in a shard that goes back; none while that is not known
  std::set<NodeId> keepers_in_sync{};
  std::set<ShardId> ripe{};                         ///< to be apart from now on
  std::set<ShardId> stalled{};                      ///< apart, and their borrowers have had no majority for too long
  cluster::SetReports reports{};                    ///< by the present loans
  std::map<ShardId, std::vector<NodeId>> orders{};  ///< as operators have wished
  std::uint64_t chance = 0;
  std::uint32_t state_shards = 0;    ///< The first so many shards are evened separately from the others.
  std::set<ShardId> coordinators{};  ///< These state shards coordinate groups, and are also evened on their own.
  std::set<ShardId> in_memory{};     ///< A move would lose records, so their leaders stay if they can.
};

/// `epoch` is greater than any that was given out. `Loans::changes` is left as it is.
cluster::Loans with_next_sets(cluster::Loans loans, const SetOutlook& now, LeaderEpoch epoch);

}  // namespace braid::member
