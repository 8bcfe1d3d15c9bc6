// Braid, Apache-2.0.
//
// Where messages of MQTT and Kafka go on when they have waited (actors/queues/delays.hpp). They leave their queue only
// when topic and sessions have them. After a crash in between they come again, and are recognized by their names
// (actors/log/publish_names.hpp).
//
//   of MQTT    the queue's space is the tenant; its records are those of delayed_publishes.hpp
//   of Kafka   its destination is the topic's id; a record's key is the partition's number, its value a whole batch
#pragma once

#include "actors/routing/services.hpp"

namespace braid {

/// One for each loop.
QueueListener spawn_delay_release(RoutingServices& services);

}  // namespace braid
