// Braid, Apache-2.0.
//
// How a node looks at a partition without waiting long. It calls the leader, so that it sees all that was
// acknowledged.
#pragma once

#include "actors/log/calls/partition_calls.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

inline constexpr calls::Patience kLookingPatience{.total_ms = 3000, .fails_fast = true};

/// As PartitionClient::request. A reader that is parked in a cluster is woken soon, with or without new records.
template <class Request>
void look_at(PinnedBase* self, LogServices& services, PartitionId partition, Request request,
             PartitionDone<Request> done) {
  const auto shard = services.find_shard(partition);
  if (!shard || !services.is_replicated())
    return services.own_partitions.request(self, partition, std::move(request), std::move(done));
  const auto answered = [=, &services, done = std::move(done)](PartitionReply<Request> reply) {
    if constexpr (std::is_same_v<Request, ReadBatches>) {
      constexpr std::int64_t kWakeAfterMs = 250;
      reply.parked = request.park && reply.error == Errc::none && reply.batches.empty();
      if (reply.parked)
        services.loop.after(kWakeAfterMs, [request] { tell_from_outside(request.park, Wake{request.token}); });
    }
    done(reply);
  };
  calls::call_partition(self, services, partition, request, kLookingPatience, answered);
}

}  // namespace braid
