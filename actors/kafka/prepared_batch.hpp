// Braid, Apache-2.0.
//
// A produced batch that its topic does not take as it is, or not without a look at its records. That takes milliseconds
// where it is large, so it is done on another thread.
#pragma once

#include "actors/kafka/delayed_records.hpp"
#include "actors/log/partition/batch_check.hpp"

namespace braid::kafka {

struct PreparedBatch {
  TopicRef topic;  ///< that `terms` refer to
  DelayTerms terms;
  bool checks_records, takes_delays;
  Bytes batch;
  BatchRefusal refusal = {};
  CheckedBatch checked = {};  ///< its error is a refusal too
  std::vector<DelayedRecords> delayed = {};
  const std::size_t bytes_before = batch.size();

  void prepare() {
    refusal = prepare_for(topic->settings, terms.max_inflated_bytes, batch);
    if (refusal.error != ErrorCode::none) return;
    if (checks_records) {
      AppendBatch request;
      request.batch = batch;
      checked = check_batch(request, {topic->settings, terms.now, terms.max_inflated_bytes, true});
      if (checked.error != Errc::none) return;
      if (checked.max_timestamp) rewrite_max_timestamp(batch, *checked.max_timestamp);
    }
    if (takes_delays) refusal = take_out_delayed(terms, batch, delayed);
  }
  std::size_t grown_bytes() const {
    std::size_t bytes = batch.size();
    for (const DelayedRecords& part : delayed) bytes += part.request.batch.size();
    return bytes - std::min(bytes, bytes_before);
  }
};

}  // namespace braid::kafka
