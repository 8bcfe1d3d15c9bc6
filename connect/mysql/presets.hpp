// Braid, Apache-2.0.
//
// MySQL, and those who speak its protocol.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> mysql_presets();

}  // namespace braid::connect
