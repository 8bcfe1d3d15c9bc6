// Braid, Apache-2.0.
//
// What keeps MQTT's sessions, and all that it stands on.
#pragma once

#include "actors/routing/services.hpp"
#include "actors/sessions/clients.hpp"

namespace braid {

struct SessionServices : virtual RoutingServices {
  // Spelt out: GCC 12 copies the arguments of a constructor that is inherited from a virtual base.
  SessionServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  std::vector<mqtt::ClientRegistry> clients;  ///< by loop
};

}  // namespace braid
