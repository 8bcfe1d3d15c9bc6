// Braid, Apache-2.0.
//
// All that lies behind the door on one loop. The node has it, and the admin API; a client's session has an Access.
#pragma once

#include "actors/access/kafka_services.hpp"
#include "actors/sessions/services.hpp"
#include "actors/vhosts/services.hpp"

namespace braid {

class Backups;

struct Services final : SessionServices, VhostServices, KafkaServices {
  Services(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory),
        SessionServices(at, count, given, table, memory),
        VhostServices(at, count, given, table, memory),
        KafkaServices(at, count, given, table, memory) {}

  std::shared_ptr<Backups> backups;  ///< of all loops
  cluster::Duty duty = cluster::Duty::alone;
};

}  // namespace braid
