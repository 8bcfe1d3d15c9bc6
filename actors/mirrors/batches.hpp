// Braid, Apache-2.0.
//
// Turns a source's batches into what is appended here, and compares them with what is here already.
#pragma once

#include <cstdint>
#include <vector>

#include "model/bytes.hpp"

namespace braid::mirrors {

/// A copied batch has this bit in its producer id. No cluster gives out such ids, so after a promotion no new producer
/// is mistaken for one of the source's.
inline constexpr std::int64_t kCopiedProducerBit = std::int64_t{1} << 62;

/// These are whole batches without gaps between them, few enough for one turn of an event loop.
struct Run {
  std::int64_t first = 0, next = 0;
  Bytes batches = {};
  std::int64_t newest_ms = -1;
};

/// Returns what continues a log that ends at `end`. Batches without records fill the gaps. Throws Failure if the first
/// new batch is damaged or has an older format.
std::vector<Run> runs_of(const Bytes& fetched, std::int64_t end);
/// Returns what moves the end of a log forward without any records.
std::vector<Run> runs_of_gap(std::int64_t end, std::int64_t new_end);

/// Returns true if the first batch of `fetched` has another record at an offset at which `own_batch` has one.
/// Compaction may have removed records on either side. Throws Failure.
bool contradicts(const Bytes& fetched, const Bytes& own_batch);

}  // namespace braid::mirrors
