// Braid, Apache-2.0.
//
// Finds out how long a message asks to wait: until the delivery time of JMS, or Azure's scheduled enqueue time.
#pragma once

#include "codecs/amqp10/message.hpp"

namespace braid::amqp10 {

struct Schedule {
  std::int64_t delay_ms = 0;                ///< It is 0 for a message that is due.
  std::optional<std::int64_t> ttl_ms = {};  ///< The time to live that the message has left after the delay.
};

Schedule schedule_of(const Message& message, std::int64_t now_ms);

}  // namespace braid::amqp10
