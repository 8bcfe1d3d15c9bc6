// Braid, Apache-2.0.
//
// The actor behind actors/vhosts/bridge_interface.hpp.
#pragma once

#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

TopicBridge spawn_topic_bridge(VhostServices& services);

/// For a stop in order, on its loop: it takes no more out of its queues, and settles what it has passed on, which would
/// else come again. `done` is called behind that, or after two seconds; at once if there is no bridge.
void drain_topic_bridge(const caf::actor_addr& bridge, std::function<void()> done);

}  // namespace braid::amqp
