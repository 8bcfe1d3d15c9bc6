// Braid, Apache-2.0.
//
// Reads a queue's committed records, shows them to the delivery hooks, and turns them into RocketMQ's messages.
#pragma once

#include "actors/rocketmq/session.hpp"
#include "codecs/rocketmq/records.hpp"

namespace braid::rocketmq {

struct PageWish {
  std::int64_t from = 0;
  std::shared_ptr<const Filter> filter = {};
  std::size_t max_messages = SIZE_MAX;
  bool parks = false;  ///< If there is nothing to read, the session gets a Wake with the partition's id when there is.
};

struct PageRead {
  Errc error = Errc::none;
  Page page = {};
  std::int64_t first = 0, end = 0;  ///< These are of the queue.
  bool is_parked = false;
};

/// Damaged records are skipped, and logged.
void read_page(Session& session, const OpenQueue& queue, const PageWish& wish, std::function<void(PageRead)> done);

/// Reads the message that a physical offset names, as consumers get it.
void read_message(Session& session, std::int64_t physical,
                  std::function<void(Result<std::pair<Queue, Bytes>, Refusal>)> done);

}  // namespace braid::rocketmq
