// Braid, Apache-2.0.
//
// PostgreSQL, and those who speak its protocol.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> postgresql_presets();

}  // namespace braid::connect
