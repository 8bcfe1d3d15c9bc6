// Braid, Apache-2.0.
//
// The part of a loop's services that Kafka's requests need: the coordinators, and the node's view of the cluster.
#pragma once

#include "actors/groups/interface.hpp"
#include "actors/routing/services.hpp"
#include "actors/transactions/interface.hpp"
#include "cluster/read_barrier.hpp"

namespace braid {

class ClientTelemetry;

struct KafkaServices : virtual RoutingServices {
  // GCC 12 copies the arguments of a constructor that is inherited from a virtual base, so this one is written out.
  KafkaServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  std::vector<GroupCoordinator> coordinators;                    ///< The dispatchers, by loop.
  std::vector<TransactionCoordinator> transaction_coordinators;  ///< The dispatchers, by loop.
  std::shared_ptr<ClientTelemetry> telemetry;                    ///< All loops share it.
  std::optional<cluster::ReadBarrier> read_barrier;
};

}  // namespace braid
