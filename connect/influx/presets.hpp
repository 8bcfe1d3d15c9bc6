// Braid, Apache-2.0.
//
// InfluxDB's line protocol.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> influx_presets();

}  // namespace braid::connect
