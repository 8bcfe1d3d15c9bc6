// Braid, Apache-2.0.
//
// The one address of a loop's transaction coordinators, which come and go with their shards.
#pragma once

#include <functional>
#include <vector>

#include "actors/log/services.hpp"
#include "actors/transactions/interface.hpp"

namespace braid {

/// It passes each request to the coordinator of its id's shard, or answers with NOT_COORDINATOR. `groups` has the group
/// dispatchers of all loops by the time that anybody asks.
TransactionCoordinator spawn_transaction_dispatcher(LogServices& services, const std::vector<GroupCoordinator>& groups);

/// For a node's stop, on the dispatcher's loop, while partitions, routers and queues still work. Subscribers get a
/// transaction before its marker is written, and would get it again from the next coordinator if the node ended between
/// the two. So markers that are on their way are waited for, and the others are left to that coordinator.
void drain_transactions(Loop& loop, const TransactionCoordinator& dispatcher, const std::function<void()>& drained);

}  // namespace braid
