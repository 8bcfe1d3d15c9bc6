// Braid, Apache-2.0.
//
// Whether a batch from a client may be appended to a topic: its form, its size, and its records' times. What comes from
// the broker itself is trusted, and only its header is read. Pure: no actor, no clock.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "actors/log/partition/interface.hpp"
#include "config/topic_settings.hpp"
#include "model/record_batch.hpp"

namespace braid {

struct BatchRules {
  const TopicSettings& topic;
  Timestamp now;
  std::size_t max_inflated_bytes;
  bool check_compressed = false;  ///< inflate every compressed batch and check its records: not on a loop
};

struct CheckedBatch {
  Errc error = Errc::none;
  std::string reason;
  std::vector<RecordFault> faults;  ///< the first of them: a batch may have a million
  BatchHeader header;
  /// The records' own maximum, where the header says something else.
  std::optional<Timestamp> max_timestamp;
};

/// No header tells how early a record is, so who gives a compressed batch to such a topic checks its records first.
bool limits_early_records(const TopicSettings& topic);

CheckedBatch check_batch(const AppendBatch& request, const BatchRules& rules);

/// For a record of a trusted batch, which nobody is left to refuse: the time that came with it if the topic takes that,
/// else `now`. Retention by age would wait for one that is far ahead, and take one that is far behind at once.
Timestamp time_for_topic(const TopicSettings& topic, Timestamp said, Timestamp now);

}  // namespace braid
