// Braid, Apache-2.0.
//
// To and from NATS, through libnats: subjects, streams of JetStream, and buckets of keys and values.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> nats_presets();

}  // namespace braid::connect
