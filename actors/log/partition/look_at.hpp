// Braid, Apache-2.0.
//
// How a node looks at a partition without moving it, and without waiting long. It calls the leader, so that it sees all
// that was acknowledged. If no leader answers, the data node uses its own replica, if it has one (Reach::kept).
#pragma once

#include "actors/log/calls/partition_calls.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

inline calls::Patience looking_patience(bool has_replica) {
  return {.total_ms = has_replica ? 500 : 3000, .fails_fast = true};
}

/// Whether this node may read the partition from its own replica. Records with durability `memory` are only at their
/// leader, and only the leader knows what object stores have.
inline bool has_replica_of(const LogServices& services, PartitionId partition, ShardId shard) {
  if (!services.shard_life.is_here() || services.loans->set_of(shard)) return false;
  const auto place = services.is_led_elsewhere(shard) ? services.directory.find_partition(partition) : std::nullopt;
  return !place ||
         (place->topic->settings.durability != Durability::memory && (!services.cold || place->topic->internal));
}

/// As PartitionClient::request. A reader that is parked at another node is woken soon, with or without new records.
template <class Request>
void look_at(PinnedBase* self, LogServices& services, PartitionId partition, Request request,
             PartitionDone<Request> done) {
  const auto shard = services.find_shard(partition);
  const bool has_replica = !shard || has_replica_of(services, partition, *shard);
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
