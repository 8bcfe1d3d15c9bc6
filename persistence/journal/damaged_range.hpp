// Braid, Apache-2.0.
#pragma once

#include "model/ids.hpp"

namespace braid {

/// Offsets whose records were acknowledged and cannot be read any more.
struct DamagedRange {
  PartitionId partition;
  Offset first, last;

  bool operator==(const DamagedRange&) const = default;
};

}  // namespace braid
