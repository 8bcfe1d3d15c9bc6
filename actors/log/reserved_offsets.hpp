// Braid, Apache-2.0.
//
// The records of a topic in memory go with their leader, but their offsets must not come again: groups have committed
// them. So in a cluster such a partition has a second log in its shard, replicated and without records, whose end is
// ahead of every offset that was given out. The next leader goes on from there.
#pragma once

#include "persistence/journal/shard_log.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

/// Above all ids that the catalog gives out.
inline constexpr std::uint64_t kReservationsBit = kQueuePartitionBit >> 1;

inline constexpr PartitionId reservations_of(PartitionId partition) {
  return PartitionId(partition.value | kReservationsBit);
}
/// Whose reservations that log has; for any other log its own id.
inline constexpr PartitionId owner_of_log(PartitionId log) {
  return is_queue_partition(log) ? log : PartitionId(log.value & ~kReservationsBit);
}

/// Before an append that ends at `last`, which the shard then answers behind the reservation's commit.
Errc reserve_offsets(ShardLog& log, PartitionId partition, Offset last);
/// Makes a partition continue after what its former leaders had in memory, if they had anything. A leader calls it
/// before it serves the partition. Further calls do nothing once that leader has records in memory itself.
void continue_after_lost_records(ShardLog& log, PartitionId partition, bool is_in_memory, Timestamp wall_clock,
                                 Timestamp expiry_clock);

}  // namespace braid
