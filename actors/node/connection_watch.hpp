// Braid, Apache-2.0.
//
// Closes the connections of a loop's clients when they are better off at another node: all of them when this one has
// had no lease for `cluster.close_connections_after`, and all but Kafka's when it is drained.
#pragma once

#include <atomic>

#include "actors/access/services.hpp"

namespace braid {

void spawn_connection_watch(Services& services, const std::atomic<bool>& has_stopped_accepting);

}  // namespace braid
