// Braid, Apache-2.0.
//
// A dead letter that goes to several queues may die in each of them, and so on. Cutting cycles does not bound that:
// N queues that dead-letter to one another have N! paths that repeat none, and thirty pairs in a row have no cycle at
// all. So a letter bears how often the numbers of queues on its path have doubled it: for eight, or five, three times.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "persistence/queue/types.hpp"

namespace braid::amqp {

inline constexpr int most_doublings = 10;

/// Of a letter that goes on to `queues`; nothing when it must not. One step alone may be as wide as a publish, and a
/// death that a consumer has caused is as good as one.
constexpr std::optional<std::uint8_t> doublings_after(std::uint8_t before, DeadReason reason, std::size_t queues) {
  if (reason == DeadReason::rejected || reason == DeadReason::delivery_limit) return std::uint8_t{0};
  if (queues <= 1) return before;
  const int after = before + static_cast<int>(std::bit_width(queues - 1));
  if (before > 0 && after > most_doublings) return std::nullopt;
  return static_cast<std::uint8_t>(after);
}

}  // namespace braid::amqp
