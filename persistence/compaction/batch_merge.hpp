// Braid, Apache-2.0.
//
// Devices send one record at a time, so a log may have more headers in it than records' bytes. Neighbours that a reader
// cannot tell from one batch become one: every record keeps its offset, its time and its bytes.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "model/record_batch.hpp"

namespace braid::compaction {

/// What stands for first..last of a log: a whole batch, whose header says the same, or nothing. Both ends are batches'
/// ends.
struct LogPiece {
  Offset first, last;
  Bytes batch;
  bool changed = false;  ///< it is not what lies there now
};

struct MergeLimits {
  std::size_t batch_bytes = 64u << 10;  ///< of a merged batch; what has half of it is not small any more
  std::size_t inflated_bytes = 1u << 20;
};

/// Whether one batch can say of both what each of them says: no producer, whose sequence counts batches; the same
/// codec, epoch and kind of time, and the same time where the header has it for all records.
bool can_merge(const BatchHeader& before, const BatchHeader& behind);

/// The records of neighbours in one batch; nothing when some of them cannot be read or are too much for it. The caller
/// vouches that each may be merged with the next, and that nothing of the log lies between them.
std::optional<Bytes> merge_batches(std::span<const Bytes> batches, const MergeLimits& limits);

/// The way back: of a batch that lies at `base_offset`, the records from `first` on. Nothing unless it could have been
/// merged, is not compressed, and has a record for each offset.
std::optional<Bytes> rest_of_merged(const Bytes& batch, Offset base_offset, Offset first);

/// Pieces of a log that follow each other, in order, become fewer: small neighbours are merged, and where nothing is
/// left this is said once.
std::vector<LogPiece> merge_small(std::vector<LogPiece> pieces, const MergeLimits& limits);

}  // namespace braid::compaction
