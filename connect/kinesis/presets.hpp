// Braid, Apache-2.0.
//
// Amazon's streams, queues, topics and tables.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> kinesis_presets();

}  // namespace braid::connect
