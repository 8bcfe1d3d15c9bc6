// Braid, Apache-2.0.
//
// How the data node looks at a partition without moving it: in its own replica (Reach::kept), or, if the shard is kept
// apart, at the node that leads it (remote_calls.hpp). Replies from there have no epochs, and no time of an offset.
#pragma once

#include "actors/log/partition/remote_calls.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

cluster::RemoteCall as_call(PartitionId partition, const DescribeLog& request);
cluster::RemoteCall as_call(PartitionId partition, const FindOffset& request);
cluster::RemoteCall as_call(PartitionId partition, const ReadBatches& request);
LogDescription as_reply(Loop& loop, const DescribeLog& request, const cluster::RemoteReply& reply);
OffsetFound as_reply(Loop& loop, const FindOffset& request, const cluster::RemoteReply& reply);
/// A reader that asks to be parked is woken soon, whether there is something by then or not.
BatchesRead as_reply(Loop& loop, const ReadBatches& request, const cluster::RemoteReply& reply);

/// As PartitionClient::request.
template <class Self, class Request, class Done>
void look_at(Self* self, LogServices& services, PartitionId partition, Request request, Done done) {
  const auto shard = services.find_shard(partition);
  if (!shard || !services.loans->set_of(*shard))
    return services.kept_partitions.request(self, partition, std::move(request), std::move(done));
  call_leader(self, services, {*shard, as_call(partition, request)},
              [&loop = services.loop, request, done](const cluster::RemoteReply& reply) mutable {
                done(as_reply(loop, request, reply));
              });
}

}  // namespace braid
