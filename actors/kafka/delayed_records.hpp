// Braid, Apache-2.0.
//
// Records with the header `braid.delay`, in a topic of `kafka.delayed_topics`. They are taken out of their batch, which
// keeps its offsets and sequence numbers as one does that was compacted, so an idempotent producer notices nothing.
// When they have waited they are appended to the same partition, without that header, and with that moment as their
// time (actors/sessions/delay_release.hpp). Pure; it inflates and compresses, so not for a loop.
#pragma once

#include <vector>

#include "actors/kafka/produce_batch.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "actors/queues/delays.hpp"

namespace braid::kafka {

bool takes_delays(const KafkaSettings& settings, std::string_view topic);

/// Records of one batch with one delay.
struct DelayedRecords {
  DelayMessages request;
  std::uint64_t count = 0;
};

struct DelayTerms {
  const Topic& topic;
  std::int32_t partition;
  Timestamp now;
  std::size_t max_inflated_bytes;
  std::int64_t max_delay_ms;
  bool is_checked = false;  ///< the batch, before hooks have changed it
};

/// Where it finds any, `batch` is checked as its partition would, and becomes what is left of it.
BatchRefusal take_out_delayed(const DelayTerms& terms, Bytes& batch, std::vector<DelayedRecords>& delayed);

}  // namespace braid::kafka
