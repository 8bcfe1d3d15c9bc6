// Braid, Apache-2.0.
//
// Who leads which shard. The data node leads all that are *at home*. The balancer *lends* the others to nodes that have
// them, the data node among them: that node, the *borrower*, leads the shard and routes its records. A shard stays at
// home, or returns, while it is pinned (pinned_shards.hpp).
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

struct Loan {
  std::optional<NodeId> borrower{};  ///< none: it is at home
  LeaderEpoch epoch{0};              ///< of its last move; 0: it has never been away
  friend bool operator==(const Loan&, const Loan&) = default;
};

/// A fact of the catalog.
struct Loans {
  std::uint64_t generation = 0;           ///< of the shards; loans of another are void, but for those of shards apart
  std::uint64_t changes = 0;              ///< so far
  std::vector<Loan> shards{};             ///< by shard; those behind its end are at home
  std::map<ShardId, ReplicaSet> apart{};  ///< each of them is lent
  /// Of shards that were founded anew on their own, or were apart when all others were.
  std::map<ShardId, std::uint64_t> generations{};

  /// Null: the keepers have it.
  const ReplicaSet* set_of(ShardId shard) const {
    const auto found = apart.find(shard);
    return found == apart.end() ? nullptr : &found->second;
  }
  Loan of(ShardId shard) const { return shard.value < shards.size() ? shards[shard.value] : Loan{}; }
  /// As Kafka's clients are told it. A data node that begins does not disturb what is lent.
  LeaderEpoch epoch_of(ShardId shard, LeaderEpoch of_data_node) const {
    const Loan loan = of(shard);
    return loan.borrower ? loan.epoch : std::max(loan.epoch, of_data_node);
  }
  std::size_t count_of(NodeId node) const {
    return static_cast<std::size_t>(std::ranges::count(shards, std::optional(node), &Loan::borrower));
  }
  std::set<NodeId> borrowers() const {
    std::set<NodeId> all;
    for (const Loan& loan : shards)
      if (loan.borrower) all.insert(*loan.borrower);
    return all;
  }
  friend bool operator==(const Loans&, const Loans&) = default;
};

/// Checksums of settings that a node has for itself, and should have as the others do, by their names.
using Setup = std::map<std::string, std::uint32_t>;

/// What a node tells the balancer through the catalog.
struct Borrower {
  NodeId node;
  bool is_willing = false;               ///< it serves Kafka's clients, does not stop, and has a sound disk
  std::optional<Followers> followers{};  ///< of the loans that it leads, but for those apart
  bool has_copies = false;               ///< of any shard
  SetReports apart{};
  Remains remains{};
  DiskRoom room = DiskRoom::ample;
  Setup setup{};
  /// Though it is noted as in sync. Said only while no data node serves, which would correct that.
  bool lacks_copies = false;
  std::set<ShardId> in_memory{};  ///< It leads these shards, and a move would lose records with durability `memory`.
  friend bool operator==(const Borrower&, const Borrower&) = default;
};

}  // namespace braid::cluster
