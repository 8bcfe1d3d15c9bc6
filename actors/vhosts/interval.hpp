// Braid, Apache-2.0.
//
// Lengths of time: the longest that anything may be given to live or to wait, and those that the arguments of streams
// have, a number and one of the units Y M D h m s.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace braid::amqp {

/// Of messages (x-message-ttl, expiration, x-delay) and of unused queues (x-expires): ten years, as in RabbitMQ.
inline constexpr std::int64_t longest_life_ms = 10ll * 365 * 24 * 3600 * 1000;

/// "5m" in milliseconds, a year as 365 days and a month as 30; INT64_MAX when it is longer than that. Nothing when it
/// is no such text.
std::optional<std::int64_t> parse_interval_ms(std::string_view text);

}  // namespace braid::amqp
