// Braid, Apache-2.0.
//
// Which node leads the shards, and which keep them: pure rules over what the catalog says. They are about being there
// for clients only. That nothing acknowledged is lost is each shard's Raft's affair, whoever is appointed; but for a
// new generation, which no rule begins while a majority of the copies belongs to the cluster.
#pragma once

#include "cluster/facts.hpp"
#include "cluster/port_refuses.hpp"
#include "cluster/replica/options.hpp"
#include "cluster/shards/order.hpp"

namespace braid::member {

/// What a node knows at one moment.
struct Situation {
  const cluster::ReplicaStatus& catalog;
  const cluster::DataNode& noted;
  std::optional<cluster::LaneStatus> lanes{};  ///< its own, of the noted generation
  bool serves = false;                         ///< its duty is `data`
  bool misses_data_node = false;               ///< for long enough
  bool makes_way = false;                      ///< it stops
  std::uint64_t chance = 0;
  cluster::Wishes wishes{};
  std::size_t replicas = 3;
  std::optional<cluster::Followers> of_loans{};  ///< as their borrowers have said
  bool has_disk_failed = false;                  ///< it serves only until another can
  std::optional<NodeId> wished{};                ///< as its successor, by an operator (relief.hpp)
  bool stops_first = false;                      ///< before it makes way by plan: it has residents
  bool has_stopped = false;                      ///< for that. It makes way then though the plan has changed
  std::int64_t low_for_ms = 0;                   ///< its disk, so that its publishers wait
  std::map<NodeId, DiskRoom> rooms{};            ///< as the nodes have said
  std::set<NodeId> stalled{}, unfit{};           ///< as `Absences` has them
  bool is_served = false;                        ///< the catalog says that the data node serves
  std::set<NodeId> without_kafka{};              ///< those without such a port, or with fewer than another keeper
  ProducerId next_producer{0};                   ///< the catalog has given out all below

  DiskRoom room_of(NodeId node) const { return rooms.contains(node) ? rooms.at(node) : DiskRoom::ample; }
};

bool is_welcome_to_lead(const Situation& now, NodeId node);

/// Whether that data node's lease (actors/node/read_lease.hpp) is over, as far as this node has renewed it. That its
/// connections have broken here it may not know: only a port that refuses says that nobody is there.
bool is_lease_over(const cluster::ReplicaStatus& catalog, NodeId node, std::optional<std::int64_t> pulsed_at_ms,
                   std::int64_t now_ms);

/// What this node would have the catalog say instead; or the same.
cluster::DataNode next_appointment(const Situation& now);

cluster::DataNode passed_to(cluster::ReplicaId successor, cluster::DataNode noted);

/// Of the data node's own `lanes`: it alone votes, and its journals have lost entries, so that nobody can be elected.
bool is_only_voter_broken(const cluster::DataNode& noted, const std::optional<cluster::LaneStatus>& lanes);

bool is_only_copy_gone(const cluster::Roster& roster, const cluster::DataNode& noted);

/// The catalog hears a second late that a node has come back empty, and an operator may stop the next one by then.
std::optional<cluster::DataNode> as_follower_knows(std::optional<cluster::DataNode> noted, NodeId own,
                                                   const std::optional<cluster::LaneStatus>& lanes);

/// Who is to keep the shards next. In the end: the data node, those that were wished, those of the racks that have the
/// fewest, those that have them, and drained ones only for want of others. On the way a node is added to all shards
/// before one is taken from any, so that there are always enough that have all.
std::set<NodeId> choose_keepers(const Situation& now);
/// Where that leads under this data node; nobody if it is not known.
std::set<NodeId> keepers_in_the_end(const Situation& now);

/// For this node's lanes, but for damage and the pace of copies. It is told to lead only while it serves or
/// `is_confirmed`: a node that merely remembers being the data node would disturb the one that is.
cluster::LaneOrder order_for(const Situation& now, const cluster::Loans& loans, bool is_confirmed);

/// Whether the shards can go on as they are among the cluster's nodes, but for that one.
bool has_majority_of_copies(const cluster::Roster& roster, const cluster::DataNode& noted,
                            std::optional<NodeId> without = std::nullopt);

}  // namespace braid::member
