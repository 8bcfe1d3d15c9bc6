// Braid, Apache-2.0.
//
// Kafka's clients need their listener at each leader, so only the nodes with the most listeners should lead.
#pragma once

#include <algorithm>

#include "cluster/facts.hpp"

namespace braid::cluster {

/// A keeper has all that `node` has, and more. Of two that each lack one of the other's neither is the better.
inline bool lacks_listeners(const KafkaEndpoints& node, const std::vector<KafkaEndpoints>& brokers,
                            const DefaultSet& data) {
  return std::ranges::any_of(brokers, [&](const KafkaEndpoints& other) {
    return data.copies.contains(other.node) && other.has_listeners_of(node) && !node.has_listeners_of(other);
  });
}

}  // namespace braid::cluster
