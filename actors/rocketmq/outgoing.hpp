// Braid, Apache-2.0.
//
// The messages of one request on their way into a queue.
#pragma once

#include "actors/rocketmq/session.hpp"

namespace braid::rocketmq {

/// What the answer to a send needs.
struct Receipt {
  Call call;
  std::int64_t began_us = 0;
  std::string unique_key = {};
  std::size_t count = 1;
};

struct Outgoing {
  Receipt receipt;
  std::vector<Message> messages = {};
  std::int64_t system_flags = 0, delay_ms = 0;
  /// These two are for a transactional message. Without a time of its own, it is checked after the usual one.
  std::optional<OpenGroup> producer_group = {};
  std::int64_t check_after_ms = 0;
};

/// A level beyond the last one counts as the last.
std::int64_t delay_of_level(const Session& session, std::int64_t level);

/// `done` gets the batch's first offset when it is durable.
void append(Session& session, const OpenQueue& queue, Bytes batch,
            std::function<void(Result<std::int64_t, Refusal>)> done);

/// Answers a send whose first message is at that location.
void confirm(Session& session, const Receipt& receipt, std::int32_t queue, Location first);

/// Inflates the messages, shows them to the hooks, and gives them to their queue, to the delay queues or to their
/// producer group. The session is held until they have left.
void prepare_and_store(Session& session, const OpenQueue& queue, Outgoing outgoing);

}  // namespace braid::rocketmq
