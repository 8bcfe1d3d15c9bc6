// Braid, Apache-2.0.
//
// Finds the nodes that have subscribers for a batch of a topic.
#pragma once

#include <optional>
#include <vector>

#include "actors/log/interest/table.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/log/routes.hpp"

namespace braid::delivery {

/// Returns each node once, except for `stored.routed_at`. It may return a node too many, but never one too few.
/// Returns nothing if the batch has to wait for a missing table.
std::optional<std::vector<interest::Destination>> find_destinations(const interest::Snapshot& snapshot,
                                                                    const RouteTable& routes, const Topic& topic,
                                                                    const AppendBatch& stored);

}  // namespace braid::delivery
