// Braid, Apache-2.0.
//
// Reads the committed records of a partition for a reader inside the broker, which looks at each record.
#pragma once

#include <functional>
#include <vector>

#include "actors/log/partition/client.hpp"
#include "model/batch_walker.hpp"

namespace braid {

struct PlainBatch {
  BatchHeader header;
  Bytes records;  ///< They are not compressed.

  BatchWalker walk() const { return {header, records}; }
};

struct PlainRead {
  Errc error = Errc::none;
  /// Control batches and aborted transactions are left out. The first batch may begin before the requested offset.
  std::vector<PlainBatch> batches = {};
  /// Where the next read begins. After `offset_out_of_range` and `damaged` it is the nearest readable offset.
  Offset next{0};
  Offset log_start{0}, high_watermark{0};
  bool is_at_end = false;
};

/// `done` runs later, in the context of `self`. Compressed batches are inflated on another thread, and one that would
/// exceed `max_inflated_bytes` is skipped.
void read_plain(PinnedBase& self, PartitionClient& client, PartitionId partition, ReadBatches request,
                std::size_t max_inflated_bytes, std::function<void(PlainRead)> done);

}  // namespace braid
