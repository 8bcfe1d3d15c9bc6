// Braid, Apache-2.0.
//
// Brings messages of MQTT and of topics to the queues that are bound to amq.topic (actors/vhosts/bridge_interface.hpp).
#pragma once

#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

TopicBridge spawn_topic_bridge(VhostServices& services);

}  // namespace braid::amqp
