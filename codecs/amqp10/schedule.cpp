// Braid, Apache-2.0.
#include "codecs/amqp10/schedule.hpp"

#include <algorithm>

namespace braid::amqp10 {

namespace {

/// A message that is younger than this waits for the whole delay that its sender has set.
constexpr std::int64_t kTransitMs = 1000;
/// Other delays are rounded up to this, because each distinct delay takes a queue.
constexpr std::int64_t kDelayStepMs = 100;

std::int64_t time_in(const Value& value) {
  return value.is_integer() || value.type() == Type::timestamp ? value.as_integer() : 0;
}

}  // namespace

Schedule schedule_of(const Message& message, std::int64_t now_ms) {
  if (message.annotations.is_null()) return {};
  const std::int64_t jms_time = time_in(message.annotations.find("x-opt-delivery-time"));
  const std::int64_t due = std::max(jms_time, time_in(message.annotations.find("x-opt-scheduled-enqueue-time")));
  if (due <= now_ms) return {};
  // With equal delays, the messages of one producer wait in one queue and so keep their order.
  const std::int64_t created = time_in(message.property(Property::creation_time));
  const bool is_fresh = created <= now_ms && created > now_ms - kTransitMs;
  Schedule schedule{is_fresh ? due - created : (due - now_ms + kDelayStepMs - 1) / kDelayStepMs * kDelayStepMs};
  // JMS counts the time to live from the send, and Azure from the end of the delay.
  if (const auto ttl = message.header.ttl_ms)
    schedule.ttl_ms = due == jms_time ? std::max<std::int64_t>(*ttl - schedule.delay_ms, 0) : *ttl;
  return schedule;
}

}  // namespace braid::amqp10
