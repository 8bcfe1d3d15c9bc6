// Braid, Apache-2.0.
//
// Gives a node its archive, and each of its loops a tier.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/groups/interface.hpp"
#include "actors/log/services.hpp"
#include "actors/tier/environment.hpp"

namespace braid::tier {

/// Call it before any actor runs. A node without stores gets its tiers when the cluster first has manifests, because it
/// would otherwise take the journal's part of a tiered log for the whole. `watch` is then called on each loop.
void start_tiers(Environment& environment, const std::vector<LogServices*>& loops,
                 const std::vector<GroupCoordinator>& coordinators,
                 const std::function<void(const caf::actor&)>& watch);

std::string backup_mark_of(const Settings& settings);

}  // namespace braid::tier
