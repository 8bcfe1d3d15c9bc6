// Braid, Apache-2.0.
//
// The actor behind actors/vhosts/bridge_interface.hpp.
#pragma once

#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

TopicBridge spawn_topic_bridge(VhostServices& services);

}  // namespace braid::amqp
