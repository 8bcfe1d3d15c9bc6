// Braid, Apache-2.0.
//
// How the data node looks at a partition without moving it, and without waiting long: in its own replica (Reach::kept),
// or, if the shard has its own replica set, by a call to its leader.
#pragma once

#include "actors/log/calls/partition_calls.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

inline constexpr calls::Patience kLookingPatience{.total_ms = 3000, .fails_fast = true};

/// As PartitionClient::request. A reader that is parked at another node is woken soon, with or without new records.
template <class Request>
void look_at(PinnedBase* self, LogServices& services, PartitionId partition, Request request,
             PartitionDone<Request> done) {
  const auto shard = services.find_shard(partition);
  if (!shard || !services.loans->set_of(*shard))
    return services.kept_partitions.request(self, partition, std::move(request), std::move(done));
  if constexpr (std::is_same_v<Request, ReadBatches>)
    done = [&loop = services.loop, request, done = std::move(done)](BatchesRead read) {
      constexpr std::int64_t kWakeAfterMs = 250;
      read.parked = request.park && read.error == Errc::none && read.batches.empty();
      if (read.parked) loop.after(kWakeAfterMs, [request] { tell_from_outside(request.park, Wake{request.token}); });
      done(read);
    };
  calls::call_partition(self, services, partition, request, kLookingPatience, std::move(done));
}

}  // namespace braid
