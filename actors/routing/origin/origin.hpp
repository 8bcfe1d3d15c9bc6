// Braid, Apache-2.0.
//
// The two actors that carry published batches between nodes. README.md has the rules.
#pragma once

#include "actors/routing/services.hpp"

namespace braid::routing {

/// It routes what is published on this node. `shard` belongs to the loop of `services`.
PublishOrigin spawn_origin(RoutingServices& services, ShardId shard);
/// It takes what the origins of other nodes send to this loop.
caf::actor spawn_publish_server(RoutingServices& services);

}  // namespace braid::routing
