// Braid, Apache-2.0.
//
// What a member knows about the cluster at one moment, as the input of the pure rules for replicas and leaders.
#pragma once

#include "cluster/facts.hpp"
#include "cluster/replica/options.hpp"
#include "cluster/shards/order.hpp"

namespace braid::member {

struct Situation {
  const cluster::ReplicaStatus& catalog;
  const cluster::DefaultSet& noted;
  NodeId service_leader = cluster::kNoLeader;  ///< The node that shard 0 is assigned to.
  std::uint64_t chance = 0;
  cluster::Wishes wishes{};
  std::size_t replicas = 3;
  bool has_served = true;               ///< The cluster has started its services at least once.
  std::map<NodeId, DiskRoom> rooms{};   ///< The nodes have reported these. All others are ample.
  std::set<NodeId> stalled{}, unfit{};  ///< See Absences.
  std::set<NodeId> without_kafka{};     ///< These have fewer Kafka listeners than a voter of the default set.
  ProducerId next_producer{0};          ///< The catalog has given out all lower ids.

  DiskRoom room_of(NodeId node) const { return rooms.contains(node) ? rooms.at(node) : DiskRoom::ample; }
  /// Returns its place among the replicas that an operator has asked for, or their number.
  std::ptrdiff_t rank_in_wish(NodeId node) const {
    return std::ranges::find(wishes.replicas, node) - wishes.replicas.begin();
  }
  bool may_never_catch_up(NodeId node) const { return room_of(node) <= DiskRoom::low && !noted.in_sync.contains(node); }
};

/// Whether its roles and the operators' requests allow that node to have replicas, and to lead.
inline bool is_welcome_to_lead(const Situation& now, NodeId node) {
  const cluster::NodeCard* card = now.catalog.roster.card_of(node);
  return card && card->traits.is_journal && !now.wishes.drained.contains(node) &&
         (now.wishes.replicas.empty() || std::ranges::count(now.wishes.replicas, node) > 0);
}

}  // namespace braid::member
