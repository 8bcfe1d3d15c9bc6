// Braid, Apache-2.0.
//
// Takes the batches that partitions' leaders send to this node, and hands each of them to its routers once.
#pragma once

#include "runtime/spelling.hpp"

namespace braid {
struct LogServices;
}

namespace braid::delivery {

/// It serves the partitions whose shards belong to the loop of `services`.
caf::actor spawn_route_server(LogServices& services);

}  // namespace braid::delivery
