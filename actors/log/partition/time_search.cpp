// Braid, Apache-2.0.
#include "actors/log/partition/time_search.hpp"

#include "model/batch_walker.hpp"

namespace braid {

TimeFound search_by_time(const Bytes& batch, const TimeSearch& search) {
  TimeFound result;
  OffsetFound& found = result.found;
  auto walker = BatchWalker::open(batch, search.max_inflated_bytes);
  RecordView record;
  while (walker && walker->next(record)) {
    if (record.offset < search.log_start || record.timestamp.value < search.at) continue;
    if (search.at == kMaxTimestamp && record.timestamp <= found.timestamp) continue;
    found.offset = record.offset;
    found.timestamp = record.timestamp;
    if (search.at != kMaxTimestamp) break;
  }
  if (!walker || walker->failed())
    found.error = Errc::damaged;
  else if (found.offset.value >= 0)
    found.leader_epoch = walker->header().partition_leader_epoch;
  else if (search.at != kMaxTimestamp)  // what made the batch a candidate is before the log's start
    result.go_on_from = walker->header().next_offset();
  return result;
}

}  // namespace braid
