// Braid, Apache-2.0.
//
// HTTP with templates.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> http_presets();

}  // namespace braid::connect
