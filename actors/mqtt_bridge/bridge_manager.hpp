// Braid, Apache-2.0.
//
// Bridges as jobs of the runner.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/federation/job_table.hpp"
#include "actors/mqtt_bridge/bridge.hpp"

namespace braid::mqtt {

using FindBridgeWays = std::function<BridgeWays(Services&, const std::string& bridge)>;

/// `bridges` outlives the result.
std::unique_ptr<federation::JobManager> make_bridge_manager(federation::JobTable& table,
                                                            const std::vector<BridgeSetting>& bridges,
                                                            FindBridgeWays find_ways);

}  // namespace braid::mqtt
