// Braid, Apache-2.0.
//
// What a node keeps of each peer's last pulse, to find outsiders (actors/member/outsiders.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "model/ids.hpp"

namespace braid::cluster {

struct LastPulse {
  std::uint32_t reached = 0;  ///< as `Pulse` has it
};

/// Only those count that came while their node was in reach.
using LastPulses = std::map<NodeId, LastPulse>;

}  // namespace braid::cluster
