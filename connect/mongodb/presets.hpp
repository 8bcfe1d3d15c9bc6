// Braid, Apache-2.0.
//
// MongoDB, and those who speak its protocol.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> mongodb_presets();

}  // namespace braid::connect
