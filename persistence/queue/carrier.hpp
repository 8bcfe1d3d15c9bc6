// Braid, Apache-2.0.
//
// A queue that only carries messages to where they were published to. A message's own time to live is for that place:
// here it stays, however long the way takes.
#pragma once

#include <cstdint>

#include "persistence/queue/types.hpp"

namespace braid {

/// The time to live of such a queue. No client can ask for it, and older programs read it as any other.
inline constexpr std::int64_t kNothingExpires = INT64_MAX;

inline QueueSettings settings_of_carrier() {
  QueueSettings settings;
  settings.message_ttl_ms = kNothingExpires;
  return settings;
}

}  // namespace braid
