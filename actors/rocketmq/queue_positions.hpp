// Braid, Apache-2.0.
//
// Offsets in a queue, as a consumer sees it: without the records of open transactions.
#pragma once

#include "actors/rocketmq/session.hpp"

namespace braid::rocketmq {

/// Finds the first offset with that time or a later one, or else the queue's end. `time_ms` may also be
/// kEarliestTimestamp or kLatestTimestamp.
void find_offset(Session& session, const OpenQueue& queue, std::int64_t time_ms,
                 std::function<void(Result<std::int64_t, Refusal>)> done);

}  // namespace braid::rocketmq
