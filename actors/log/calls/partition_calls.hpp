// Braid, Apache-2.0.
//
// The calls to a partition's leader. Most are the partition's own requests (partition/interface.hpp), without the
// fields that name actors.
#pragma once

#include "actors/log/calls/call.hpp"

namespace braid::calls {

/// It is answered when a read from this offset would not be parked.
struct AwaitRecords {
  Offset from;
  bool committed_only = false;
};
struct RecordsAwaited {};

/// Concerns partitions of one shard.
struct MeasureCommitted {
  std::vector<PartitionId> partitions;
};
struct CommittedMeasured {
  struct Log {
    Offset start{0}, end{0};
    std::uint64_t bytes = 0;
  };
  std::vector<Log> logs;  ///< In the order of the request.
};

template <>
struct CallOf<AppendBatch> : CallTraits<Kind::append, Appended> {};
template <>
struct CallOf<PublishCommitted> : CallTraits<Kind::publish_committed, Appended> {};
template <>
struct CallOf<ReadBatches> : CallTraits<Kind::read, BatchesRead> {};
template <>
struct CallOf<AwaitRecords> : CallTraits<Kind::await_records, RecordsAwaited> {};
template <>
struct CallOf<FindOffset> : CallTraits<Kind::find_offset, OffsetFound> {};
template <>
struct CallOf<FindEpochEnd> : CallTraits<Kind::find_epoch_end, EpochEndFound> {};
template <>
struct CallOf<DeleteRecords> : CallTraits<Kind::delete_records, RecordsDeleted> {};
template <>
struct CallOf<DescribeLog> : CallTraits<Kind::describe_log, LogDescription> {};
template <>
struct CallOf<DescribeProducers> : CallTraits<Kind::describe_producers, ProducersDescribed> {};
template <>
struct CallOf<MeasureCommitted> : CallTraits<Kind::measure_logs, CommittedMeasured> {};

/// Like PartitionClient::request: a call that fails gives a reply with that error.
template <class Request>
void call_partition(PinnedBase* self, LogServices& services, PartitionId partition, const Request& request,
                    Patience patience, PartitionDone<Request> done) {
  const auto answer = [done = std::move(done)](Result<PartitionReply<Request>, Errc> reply) {
    if (reply) return done(*reply);
    PartitionReply<Request> failed;
    failed.error = reply.error();
    done(failed);
  };
  ShardEpochRef sender;
  if constexpr (std::is_same_v<Request, AppendBatch> || std::is_same_v<Request, PublishCommitted>)
    sender = request.sender;
  const auto shard = services.find_shard(partition);
  shard ? call(self, services, {*shard, partition, std::nullopt, std::move(sender)}, request, patience, answer)
        : answer(Unexpected{Errc::unknown_partition});
}

}  // namespace braid::calls
