// Braid, Apache-2.0.
//
// To and from any broker of MQTT 3.1.1 or 5.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> mqtt_presets();

}  // namespace braid::connect
