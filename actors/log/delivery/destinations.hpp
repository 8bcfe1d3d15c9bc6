// Braid, Apache-2.0.
//
// Finds the owners that have subscribers for a batch of a topic.
#pragma once

#include <optional>
#include <vector>

#include "actors/log/interest/table.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/log/routes.hpp"

namespace braid::delivery {

/// They ascend, and leave out those at `stored.routed_at`. There may be an owner too many, but never one too few.
/// Returns nothing if the batch has to wait for a missing table.
std::optional<std::vector<interest::Owner>> find_owners(const interest::Snapshot& snapshot, const RouteTable& routes,
                                                        const Topic& topic, const AppendBatch& stored);

}  // namespace braid::delivery
