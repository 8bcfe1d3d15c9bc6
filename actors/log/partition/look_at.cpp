// Braid, Apache-2.0.
#include "actors/log/partition/look_at.hpp"

namespace braid {

cluster::RemoteCall as_call(PartitionId partition, const DescribeLog&) {
  return {cluster::RemoteCall::Kind::sizes, {partition}};
}

cluster::RemoteCall as_call(PartitionId partition, const FindOffset& request) {
  return {cluster::RemoteCall::Kind::offset, {partition}, request.timestamp};
}

cluster::RemoteCall as_call(PartitionId partition, const ReadBatches& request) {
  using enum cluster::RemoteCall::Kind;
  return {request.committed_only ? committed_batches : batches, {partition}, request.from.value, request.max_bytes};
}

LogDescription as_reply(Loop&, const DescribeLog&, const cluster::RemoteReply& reply) {
  const cluster::LogSize& log = reply.logs.front();
  return {reply.error, log.start, log.end, log.end, log.bytes};
}

OffsetFound as_reply(Loop&, const FindOffset&, const cluster::RemoteReply& reply) {
  return {.error = reply.error, .offset = reply.offset, .last_stable = reply.last_stable};
}

BatchesRead as_reply(Loop& loop, const ReadBatches& request, const cluster::RemoteReply& reply) {
  constexpr std::int64_t kWakeAfterMs = 250;
  BatchesRead read{.error = reply.error,
                   .batches = reply.batches,
                   .high_watermark = reply.logs.front().end,
                   .last_stable = reply.last_stable,
                   .log_start = reply.logs.front().start,
                   .readable_from = reply.offset,
                   .parked = request.park && reply.error == Errc::none && reply.batches.empty(),
                   .aborted = reply.aborted};
  for (const Bytes& batch : read.batches) read.bytes += batch.size();
  if (read.parked) loop.after(kWakeAfterMs, [request] { tell_from_outside(request.park, Wake{request.token}); });
  return read;
}

}  // namespace braid
