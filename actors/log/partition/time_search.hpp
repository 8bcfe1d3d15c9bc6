// Braid, Apache-2.0.
//
// Which record of a batch a search by time ends with (ListOffsets). Pure, so that it may run on any thread: a batch may
// inflate to hundreds of times its size, and have a million records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "actors/log/partition/interface.hpp"
#include "model/bytes.hpp"

namespace braid {

struct TimeSearch {
  std::int64_t at;   ///< the first record at or behind this time, or kMaxTimestamp: the latest of all
  Offset log_start;  ///< may lie inside of the batch; what is before it cannot be read
  std::size_t max_inflated_bytes;
};
struct TimeFound {
  OffsetFound found;
  std::optional<Offset> go_on_from;  ///< the batch has no such record, and the next ones may
};
TimeFound search_by_time(const Bytes& batch, const TimeSearch& search);

}  // namespace braid
