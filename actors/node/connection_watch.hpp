// Braid, Apache-2.0.
//
// Closes the connections of a loop's clients when they are better off at another node: all of them when this one has
// had no lease for `cluster.close_connections_after`, and those of MQTT when it is drained.
#pragma once

#include "actors/log/services.hpp"
#include "actors/relay/relay.hpp"
#include "actors/vhosts/services.hpp"

namespace braid {

/// `relay` belongs to the same loop, and says whether the node takes clients.
void spawn_connection_watch(VhostServices& services, const relay::Relay& relay);

}  // namespace braid
