// Braid, Apache-2.0.
//
// Connections that talk to their node's shard services directly: those of extensions' protocols, and the MQTT and AMQP
// connections that a single node accepted before it grew. They end when a state shard leaves the node. So that the
// balancer does not cause that, they pin the state shards.
#pragma once

namespace braid {

struct Services;

void end_bound_connections(Services& services);
/// Returns whether the loop has such a connection.
bool pin_for_bound_connections(Services& services);
/// Repeats that for as long as the loop can have one.
void watch_bound_connections(Services& services);

}  // namespace braid
