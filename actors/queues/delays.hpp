// Braid, Apache-2.0.
//
// Messages that wait before they go on, of all protocols. They wait in queues like any others, on the log: one queue
// for each destination and delay, with that delay as its time to live, so the next message to leave is always the
// oldest, and what waits costs no memory and no timer. Its dead letters are the messages that have waited.
//
// A delay is kept to four digits, rounded up: a message is never early, and late by a thousandth of its delay at most.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/queues/interface.hpp"
#include "model/bytes.hpp"
#include "runtime/spelling.hpp"

namespace braid {

struct QueueServices;

/// Ten years.
inline constexpr std::int64_t longest_delay_ms = 10ll * 365 * 24 * 3600 * 1000;

/// One batch as for PublishToQueues, without `braid.expiration`: the time to live of a message begins when it has
/// waited. Answered when it is as durable as PublishToQueues promises.
struct DelayMessages {
  std::string space, destination;  ///< the owner's words: for AMQP the virtual host and the exchange
  std::int64_t delay_ms = 0;
  Bytes batch;
  bool persistent = true;
  QueueOwner owner = QueueOwner::amqp;       ///< who gets them when they have waited
  std::weak_ptr<const void> retention = {};  ///< As in PublishToQueues.
};
/// One per loop: `services.delays`.
using DelayActor = Interface<Answers<DelayMessages, Published>>;
DelayActor spawn_delays(QueueServices& services);

/// As it is kept: to four digits, and `longest_delay_ms` at most.
std::int64_t rounded_delay_ms(std::int64_t delay_ms);

/// How the queue of a delay is named at its host.
std::string delay_queue_name(const DelayMessages& messages);
/// How those of a space begin.
std::string delay_queue_prefix(QueueOwner owner, std::string_view space);
struct DelayQueue {
  std::string_view space, destination;
};
std::optional<DelayQueue> parse_delay_queue_name(std::string_view name);

}  // namespace braid

BRAID_MESSAGE(braid::DelayMessages)
