// Braid, Apache-2.0.
//
// To and from brokers of AMQP 0-9-1 and of AMQP 1.0.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> amqp_presets();

}  // namespace braid::connect
