// Braid, Apache-2.0.
//
// What is left on a node's disk, as measured by limits.disk_free_bytes.
#pragma once

#include <cstdint>

namespace braid {

/// The worst first. Stored: numbers stay.
enum class DiskRoom : std::uint8_t {
  exhausted = 0,  ///< under half of the limit: the rest is for votes, the catalog and what makes room
  low = 1,        ///< under the limit
  scarce = 2,     ///< so little more that it is not worth moving a cluster's clients there
  ample = 3,
};

}  // namespace braid
