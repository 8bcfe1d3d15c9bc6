// Braid, Apache-2.0.
//
// Whom a node talks to, and when new nodes become a cluster (bootstrap). Only the first of the seeds writes a charter,
// and only when every other seed says that it is new: a majority would not do, since two emptied nodes would then found
// a second cluster beside the third. All others take the first charter that they are shown.
#pragma once

#include "cluster/wire/frames.hpp"

namespace braid::cluster {

/// Why `peer` is none of ours. `cluster_id`: the one that this node was told to be in, or empty.
std::optional<Refusal> refusal_of_stranger(const Identity& own, const std::string& cluster_id, const Hello& peer);

/// Once all nodes speak a version, the cluster may use it, so it admits no older node.
std::optional<Refusal> refusal_of_version(const Roster& roster, const NodeCard& card);

/// Why a replica has no place. A retired one is told only when Raft no longer counts on it.
std::optional<Refusal> refusal_by_roster(const Roster& roster, const raft::Membership& committed, ReplicaId replica);

/// Why two nodes cannot share a log: one of them has followed an old copy of a replica, and the other has seen that
/// replica acknowledge more. Raft would make either drop what it has, so they stay apart until an operator has chosen.
std::optional<Refusal> refusal_by_history(const Hello& own, const Hello& peer);

/// For a new node: the founders, if it is to write the charter now; else whom it waits for. `seeds` are sorted.
Result<std::vector<NodeCard>, std::string> gather_founders(const Identity& own, const std::vector<std::string>& seeds,
                                                           const std::vector<const Hello*>& peers);

}  // namespace braid::cluster
