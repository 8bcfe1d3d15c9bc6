// Braid, Apache-2.0.
#include "actors/log/reserved_offsets.hpp"

#include <algorithm>

#include "model/empty_batch.hpp"

namespace braid {
namespace {

constexpr std::int64_t kReservedAtOnce = 1'000'000, kMostOffsetsOfBatch = 2'000'000'000;

Errc fill_log(ShardLog& log, PartitionId partition, Offset end, Durability durability, Timestamp now) {
  for (Offset from; (from = log.state(partition).end) < end;) {
    const auto delta = static_cast<std::int32_t>(std::min(end.value - from.value, kMostOffsetsOfBatch) - 1);
    const BatchHeader header{.base_offset = from, .last_offset_delta = delta};
    const Errc taken = log.append({.partition = partition,
                                   .batch = batch_without_records(header),
                                   .base_offset = from,
                                   .last_offset = Offset(from.value + delta),
                                   .arrived = now,
                                   .durability = durability},
                                  nullptr);
    if (taken != Errc::none) return taken;
  }
  return Errc::none;
}

}  // namespace

Errc reserve_offsets(ShardLog& log, PartitionId partition, Offset last) {
  const PartitionId reservations = reservations_of(partition);
  if (last < log.state(reservations).end) return Errc::none;
  const Offset end((last.value / kReservedAtOnce + 1) * kReservedAtOnce);
  const Errc taken = fill_log(log, reservations, end, Durability::sync, Timestamp{-1});
  return taken == Errc::none ? log.set_log_start(reservations, end, nullptr) : taken;
}

void continue_after_lost_records(ShardLog& log, PartitionId partition, bool is_in_memory, Timestamp wall_clock,
                                 Timestamp expiry_clock) {
  if (log.has_written_to_memory(partition)) return;
  // The batch that fills the gap has no epoch. It covers the offsets of any number of leaders, and the readers of each
  // are to find that their log only goes on.
  if (const PartitionId reservations = reservations_of(partition); log.knows(reservations))
    fill_log(log, partition, log.state(reservations).end, Durability::memory, wall_clock);
  // A checkpoint or a copy knows producers by batches after which others went with the memory. Told of that gap,
  // librdkafka gives up for good, in all its topics. So all are taken for idle, and may begin anywhere.
  if (is_in_memory && log.transactions(partition)) log.producers(partition).expire(expiry_clock, INT64_MIN, SIZE_MAX);
}

}  // namespace braid
