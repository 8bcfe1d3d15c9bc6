// Braid, Apache-2.0.
//
// How the data node looks at a partition without moving it, and without waiting long. It calls the leader, so that it
// sees all that was acknowledged. If no leader answers, it uses its own replica, if it has one (Reach::kept).
#pragma once

#include "actors/log/calls/partition_calls.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

inline calls::Patience looking_patience(bool has_replica) {
  return {.total_ms = has_replica ? 500 : 3000, .fails_fast = true};
}

/// As PartitionClient::request. A reader that is parked at another node is woken soon, with or without new records.
template <class Request>
void look_at(PinnedBase* self, LogServices& services, PartitionId partition, Request request,
             PartitionDone<Request> done) {
  const auto shard = services.find_shard(partition);
  const bool has_replica = !shard || !services.loans->set_of(*shard);
  if (has_replica && !(shard && services.is_led_elsewhere(*shard)))
    return services.kept_partitions.request(self, partition, std::move(request), std::move(done));
  const auto answered = [=, &services, done = std::move(done)](PartitionReply<Request> reply) {
    if (has_replica && reply.error == Errc::not_leader)
      return services.kept_partitions.request(self, partition, request, done);
    if constexpr (std::is_same_v<Request, ReadBatches>) {
      constexpr std::int64_t kWakeAfterMs = 250;
      reply.parked = request.park && reply.error == Errc::none && reply.batches.empty();
      if (reply.parked)
        services.loop.after(kWakeAfterMs, [request] { tell_from_outside(request.park, Wake{request.token}); });
    }
    done(reply);
  };
  calls::call_partition(self, services, partition, request, looking_patience(has_replica), answered);
}

}  // namespace braid
