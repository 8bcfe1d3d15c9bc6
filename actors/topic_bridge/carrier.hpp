// Braid, Apache-2.0.
//
// Carries the messages of amq.topic's own queue and of stream queues into topics (actors/vhosts/bridge_interface.hpp).
// Each loop has a carrier, which serves these queues while their shards are led there.
#pragma once

#include <functional>

#include "actors/vhosts/services.hpp"

namespace braid::amqp {

caf::actor spawn_topic_carrier(VhostServices& services);

/// For a node's stop, on the carrier's loop. It takes no more out of its queues, and settles what it has passed on,
/// which would otherwise come again. `done` is called after that, or after two seconds.
void drain_topic_carrier(const caf::actor_addr& carrier, const std::function<void()>& done);

}  // namespace braid::amqp
