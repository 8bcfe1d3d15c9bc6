// Braid, Apache-2.0.
#pragma once

#include "actors/admin/admin_agent.hpp"

namespace braid {

/// Returns an agent for work of a backup that outlasts a request. It lives until it quits, or the node stops.
inline AdminAgent& spawn_backup_agent(Services& services) {
  const auto handle = spawn_on<AdminAgent>(services.loop, std::vector{&services}, services);
  return *static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(handle));
}

}  // namespace braid
