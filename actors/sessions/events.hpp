// Braid, Apache-2.0.
//
// What happens to clients and sessions, as messages under "$events/": JSON, at QoS 1, published as any client's are.
// So a route stores them in a topic for Kafka's readers, and AMQP's queues get them from amq.topic.
//
// Only a client's next connection waits for an event. What a turn brings goes out together; what comes while too much
// is on its way is counted and left out.
#pragma once

#include "actors/routing/services.hpp"

namespace braid::mqtt {

/// One for each loop. It is what `services.publish_event` leads to.
void spawn_event_publisher(RoutingServices& services);

}  // namespace braid::mqtt
