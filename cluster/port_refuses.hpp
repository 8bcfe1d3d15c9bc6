// Braid, Apache-2.0.
//
// A port that refuses connections is the only sign that another node's process has ended.
#pragma once

#include "cluster/replica/options.hpp"

namespace braid::cluster {

inline bool does_port_refuse(const ReplicaStatus& catalog, NodeId node) {
  const NodeCard* card = catalog.roster.card_of(node);
  const auto why = card ? catalog.unreached.find(card->address) : catalog.unreached.end();
  return why != catalog.unreached.end() && why->second.ends_with("connection refused");
}

}  // namespace braid::cluster
