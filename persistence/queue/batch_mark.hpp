// Braid, Apache-2.0.
//
// A batch that travels to the leader of its queues bears a mark, by which the next leader finds it in their logs. The
// mark takes two fields of the header that mean nothing in a queue: the leader epoch and the sequence. So it is stored
// atomically with the batch, and the journal keeps no state for it.
#pragma once

#include <optional>

#include "model/record_batch.hpp"

namespace braid {

using BatchMark = std::uint64_t;
/// Marks are below this number.
inline constexpr BatchMark kBatchMarks = 1ull << 62;

inline std::optional<BatchMark> mark_of(const Bytes& batch) {
  const auto header = read_batch_header(batch);
  if (!header || header->base_sequence < 0 || header->partition_leader_epoch.value < 0) return std::nullopt;
  return static_cast<BatchMark>(header->partition_leader_epoch.value) << 31 |
         static_cast<BatchMark>(header->base_sequence);
}

/// Nobody else may be reading the batch.
inline void set_mark(Bytes& batch, BatchMark mark) {
  auto header = read_batch_header(batch);
  if (!header || header->size() != batch.size()) return;
  header->partition_leader_epoch = LeaderEpoch(static_cast<std::int32_t>(mark >> 31));
  header->base_sequence = static_cast<std::int32_t>(mark & INT32_MAX);
  write_batch_header(batch.stamp(), *header);
}

}  // namespace braid
