// Braid, Apache-2.0.
#pragma once

#include "actors/log/services.hpp"
#include "cluster/member_link.hpp"

namespace braid::delivery {

/// Whether it is worth waiting for a node's answer: it is connected, and not fenced.
inline bool may_answer(LogServices& services, NodeId node) {
  if (node.value == services.settings.node_id) return true;
  const auto& membership = services.cluster_interest.membership();
  return membership && membership->all.find_unfenced(membership->all.current(node)) &&
         services.member->status()->replica.peers.contains(node);
}

}  // namespace braid::delivery
