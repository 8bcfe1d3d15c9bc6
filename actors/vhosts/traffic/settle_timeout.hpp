// Braid, Apache-2.0.
//
// How long a consumer may keep a delivery without settling it.
#pragma once

#include <algorithm>

#include "actors/vhosts/definitions/policy.hpp"
#include "config/settings.hpp"

namespace braid::amqp {

/// The smaller of what the queue and its policy say goes before the broker's setting. 0: as long as it likes.
inline std::int64_t settle_timeout_ms(const QueuePlace& place, const AmqpSettings& settings) {
  std::int64_t timeout_ms = place.consumer_timeout_ms;
  if (const auto by_policy = place.rules ? place.rules->consumer_timeout_ms : std::nullopt)
    timeout_ms = timeout_ms == 0 ? *by_policy : std::min(timeout_ms, *by_policy);
  return timeout_ms == 0 ? settings.consumer_timeout_ms : timeout_ms;
}

}  // namespace braid::amqp
