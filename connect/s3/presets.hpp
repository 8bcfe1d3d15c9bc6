// Braid, Apache-2.0.
//
// Object stores.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> s3_presets();

}  // namespace braid::connect
