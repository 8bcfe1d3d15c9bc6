// Braid, Apache-2.0.
//
// What a node keeps of each peer's last pulse, for the data node's lease (actors/member/succession.hpp) and to find
// outsiders (outsiders.hpp there).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "model/ids.hpp"

namespace braid::cluster {

struct LastPulse {
  std::int64_t at_ms = 0;
  std::optional<NodeId> ended_lease{};  ///< these as `Pulse` has them
  std::uint32_t reached = 0;
};

/// Only those count that came while their node was in reach.
using LastPulses = std::map<NodeId, LastPulse>;

inline std::optional<std::int64_t> pulsed_at_ms(const LastPulses& pulses, NodeId node) {
  const auto last = pulses.find(node);
  return last == pulses.end() ? std::nullopt : std::optional(last->second.at_ms);
}

}  // namespace braid::cluster
