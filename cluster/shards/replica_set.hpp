// Braid, Apache-2.0.
//
// A shard may be kept *apart*: by a replica set of its own instead of the default one. That is how a cluster stores
// more than one node can.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "cluster/raft/types.hpp"
#include "model/ids.hpp"

namespace braid::cluster {

/// The replicas of some shards, as their leader sees them.
struct Followers {
  std::set<NodeId> voters{};   ///< in every one of these shards
  std::set<NodeId> in_sync{};  ///< who of those answers, needs no copy, and has not lagged for long
  std::set<NodeId> members{};  ///< of any

  /// Further shards.
  void add(const Followers& other) {
    std::erase_if(voters, [&](NodeId node) { return !other.voters.contains(node); });
    std::erase_if(in_sync, [&](NodeId node) { return !other.in_sync.contains(node); });
    members.insert(other.members.begin(), other.members.end());
  }
  friend bool operator==(const Followers&, const Followers&) = default;
};

struct ReplicaSet {
  std::set<NodeId> wanted{};  ///< all are to vote
  /// As a borrower has said last. No voters: a majority was given up, and the borrower founds the shard anew.
  Followers found{};

  /// An operator has removed its majority, unless `is_enrolled(node)` for most voters.
  bool is_given_up(const auto& is_enrolled) const {
    return !found.voters.empty() && 2 * std::ranges::count_if(found.voters, is_enrolled) <= std::ssize(found.voters);
  }
  bool involves(NodeId node) const { return wanted.contains(node) || found.members.contains(node); }
  friend bool operator==(const ReplicaSet&, const ReplicaSet&) = default;
};

/// What the borrower of such a shard says while it leads it.
struct SetReport {
  LeaderEpoch loan{0};        ///< by which it does
  std::set<NodeId> wanted{};  ///< what it steers towards
  Followers found{};
  friend bool operator==(const SetReport&, const SetReport&) = default;
};
using SetReports = std::map<ShardId, SetReport>;
/// Where one node's logs end of the shards that are given up; at 0 without a whole copy.
using Remains = std::map<ShardId, raft::Position>;

}  // namespace braid::cluster
