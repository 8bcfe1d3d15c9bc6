// Braid, Apache-2.0.
//
// The catalog's leader alone decides that a data node is gone, whoever else still follows that. But it writes an entry
// when it loses a peer, 400 ms before it would name a successor, and the others' pulses tell of that entry. So a node
// without a leader can tell an election, in which nobody gets ahead of it, from a leader that has lost it.
#pragma once

#include <algorithm>

#include "cluster/member_link.hpp"

namespace braid::cluster {

/// Of the catalog, which it may be itself.
inline bool reaches_leader(const ReplicaStatus& own) {
  return own.leader && (*own.leader == own.replica || own.peers.contains(own.leader->node));
}

/// Whether, if this is the data node, a successor could be named without its hearing of it.
inline bool may_be_replaced(const MemberStatus& status) {
  if (!status.data || status.data->copies.size() <= 1) return false;
  const ReplicaStatus& own = status.replica;
  if (own.phase != Phase::member || !status.reaches_majority()) return true;
  if (reaches_leader(own)) return false;
  return std::ranges::any_of(own.peers, [&](const auto& peer) { return peer.second > own.catalog.applied_index; });
}

}  // namespace braid::cluster
