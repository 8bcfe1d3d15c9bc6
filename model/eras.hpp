// Braid, Apache-2.0.
//
// A broker that goes on from an earlier state, after a restore or without its majority, must not give out again what
// clients remember of the state that was lost. Leader epochs are indexes of the catalog, so it moves that index to the
// start of a later *era*; and whoever else counts such numbers can tell by the epoch alone where to begin.
#pragma once

#include <cstdint>

#include "model/ids.hpp"

namespace braid {

/// More than a catalog takes between a backup and its restore. The epochs last for a hundred restores.
inline constexpr std::uint64_t kEraCommands = 10'000'000;

constexpr std::uint64_t start_of_era(std::uint64_t index) {
  return index - index % kEraCommands;
}

/// Not the next one's, which may be near.
constexpr std::uint64_t start_of_unreached_era(std::uint64_t index) {
  return start_of_era(index) + 2 * kEraCommands;
}

/// Producer ids have eras of their own, too long for any cluster to get into the next by itself: so an id of an earlier
/// one proves that something has been lost since it was given out.
inline constexpr std::int64_t kEraProducerIds = 1'000'000'000'000;

constexpr ProducerId start_of_era(ProducerId id) {
  return ProducerId{id.value - id.value % kEraProducerIds};
}

}  // namespace braid
