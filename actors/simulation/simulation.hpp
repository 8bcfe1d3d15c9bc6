// Braid, Apache-2.0.
//
// A scenario from its start to the verdict: load and faults for its duration; then all is healed, and in bounded time
// the cluster has to be healthy, every publisher served and every reader given all that it is owed.
#pragma once

#include <ostream>

#include "actors/simulation/scenario.hpp"
#include "config/json.hpp"

namespace braid::simulation {

/// Writes the history, if there is a place for it. Sets up the process's log. The verdict has "passed", "violations",
/// the virtual "ms", and counts.
Json simulate(const Scenario& scenario, std::ostream* history);

}  // namespace braid::simulation
