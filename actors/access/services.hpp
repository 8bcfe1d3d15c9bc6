// Braid, Apache-2.0.
//
// All that lies behind the door on one loop. The node has it, and the admin API; a client's session has an Access.
#pragma once

#include "actors/access/quotas.hpp"
#include "actors/groups/interface.hpp"
#include "actors/sessions/services.hpp"
#include "actors/transactions/interface.hpp"
#include "actors/vhosts/services.hpp"
#include "cluster/read_barrier.hpp"

namespace braid {

class Backups;
class ClientTelemetry;

struct Services final : SessionServices, VhostServices {
  Services(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory),
        SessionServices(at, count, given, table, memory),
        VhostServices(at, count, given, table, memory) {}

  std::vector<GroupCoordinator> coordinators;                    ///< by loop
  std::vector<TransactionCoordinator> transaction_coordinators;  ///< likewise
  std::shared_ptr<QuotaBuckets> quota_buckets;                   ///< of all loops
  std::shared_ptr<ClientTelemetry> telemetry;                    ///< likewise
  std::shared_ptr<Backups> backups;                              ///< likewise
  cluster::Duty duty = cluster::Duty::data;                      ///< with any other there are no residents
  std::shared_ptr<cluster::MemberLink> member;
  std::optional<cluster::ReadBarrier> read_barrier;
};

}  // namespace braid
