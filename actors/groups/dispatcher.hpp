// Braid, Apache-2.0.
//
// The one address of a loop's group coordinators, which come and go with their shards.
#pragma once

#include "actors/groups/interface.hpp"
#include "actors/log/services.hpp"

namespace braid {

/// It passes each request to the coordinator of the group's shard. If another node leads that, an administrator's
/// request is forwarded, and any other is answered with NOT_COORDINATOR.
GroupCoordinator spawn_group_dispatcher(LogServices& services);

}  // namespace braid
