// Braid, Apache-2.0.
//
// To and from all that speaks Kafka's protocol, through librdkafka.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> kafka_presets();

}  // namespace braid::connect
