// Braid, Apache-2.0.
//
// The MQTT and AMQP connections that a single node has accepted before it grew talk to its shard services directly.
// They end when a state shard leaves the node, so the balancer does not move those shards only for the sake of balance.
#pragma once

namespace braid {

struct Services;

void end_bound_connections(Services& services);
/// The node has grown. Its member is told for as long as the loop has such a connection.
void watch_bound_connections(Services& services);

}  // namespace braid
