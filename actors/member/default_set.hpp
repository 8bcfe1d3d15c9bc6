// Braid, Apache-2.0.
//
// Pure rules for the default replica set (cluster/facts.hpp): which nodes should be in it, what the catalog says about
// it, and when a new generation of the shards begins. Each shard's Raft group keeps what was acknowledged, whatever
// these rules choose. The exception is a new generation, and no rule begins one while most voters are in the cluster.
#pragma once

#include "actors/member/situation.hpp"

namespace braid::member {

/// Returns what the catalog should say next, or the same. The catalog's leader proposes it.
cluster::DefaultSet next_default_set(const Situation& now, const cluster::Loans& loans,
                                     const std::vector<cluster::Borrower>& reports);

/// Returns the reports about the default set by the nodes that are assigned shards of it.
std::map<NodeId, const cluster::Borrower*> reports_of_leaders(const cluster::Loans& loans,
                                                              const std::vector<cluster::Borrower>& reports);

/// Returns the next step towards `keepers_in_the_end`. A node is added to all shards before one is removed from any, so
/// that the nodes that have all shards are always a majority of each.
std::set<NodeId> choose_keepers(const Situation& now);

/// It prefers the nodes that operators have asked for, then those of the racks with the fewest, and then those that
/// have replicas. Drained nodes come last. It is empty while the generation has no voters.
std::set<NodeId> keepers_in_the_end(const Situation& now);

/// Whether most voters of the default set belong to the cluster, not counting `without`.
bool has_majority_of_copies(const cluster::Roster& roster, const cluster::DefaultSet& noted,
                            std::optional<NodeId> without = std::nullopt);

/// Whether the only voter has come back with an empty directory.
bool is_only_copy_gone(const cluster::Roster& roster, const cluster::DefaultSet& noted);

/// The catalog hears a second late that a node has come back empty, and an operator may stop the next one by then. So
/// this corrects it by the node's own replicas.
std::optional<cluster::DefaultSet> as_follower_knows(std::optional<cluster::DefaultSet> noted, NodeId own,
                                                     const std::optional<cluster::LaneStatus>& lanes);

/// Returns the part of this node's order that follows from the catalog. A founder creates the shards only if it
/// `is_confirmed` by a majority, because it may only remember an old generation.
cluster::LaneOrder order_for(const Situation& now, const cluster::Loans& loans, bool is_confirmed);

}  // namespace braid::member
