// Braid, Apache-2.0.
//
// A record batch that waits in the delay queues, and is then appended to its partition
// (actors/sessions/delay_release.hpp).
#pragma once

#include "actors/queues/delays.hpp"
#include "model/batch_builder.hpp"

namespace braid {

inline DelayMessages delay_for_partition(const TopicId& topic, std::int32_t partition, std::int64_t delay_ms,
                                         const Bytes& batch, Timestamp now) {
  BatchBuilder wrapped;
  wrapped.add(now, std::to_string(partition), batch.view());
  return {
      {}, std::string(topic.bytes.begin(), topic.bytes.end()), delay_ms, wrapped.finish(), true, QueueOwner::topics};
}

}  // namespace braid
