// Braid, Apache-2.0.
//
// Redis, and those who speak its protocol.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> redis_presets();

}  // namespace braid::connect
