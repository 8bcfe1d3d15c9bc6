// Braid, Apache-2.0.
//
// What keeps MQTT's sessions, and all that it stands on.
#pragma once

#include "actors/routing/services.hpp"
#include "actors/sessions/clients.hpp"
#include "actors/sessions/remote/stand_in.hpp"

namespace braid {

namespace calls {
class Reattachment;
}

struct SessionServices : virtual RoutingServices {
  // Spelt out: GCC 12 copies the arguments of a constructor that is inherited from a virtual base.
  SessionServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  std::vector<mqtt::ClientRegistry> clients;  ///< by loop
  mqtt::SessionStandIn stand_in;              ///< Of this loop, or of another if this one has no shard.
  std::shared_ptr<calls::Reattachment>
      reattachment;                    ///< Of all loops. It is null unless an earlier data node has served.
  bool are_sessions_restored = false;  ///< From then on the connections of other nodes may attach.
};

}  // namespace braid
