// Braid, Apache-2.0.
//
// How the data node's pins (cluster/shards/pinned_shards.hpp) reach the balancer. Assignments are committed only if the
// pins are as the balancer has read them. So a shard that is not released in the catalog stays with the data node,
// unless a release of it may still be committed. This is pure.
#pragma once

#include <optional>

#include "cluster/shards/pinned_shards.hpp"

namespace braid::member {

class PinReport {
 public:
  /// Returns the pins to propose in place of `noted`, if any. They get `version`, which must be new.
  std::optional<cluster::Pins> next(const cluster::PinnedShards& own, const cluster::Pins& noted, bool may_release,
                                    std::uint64_t version);
  /// Tells the loops which pinned shards are sure to stay.
  void confirm(cluster::PinnedShards& own, const cluster::Pins& noted, const cluster::Loans& assignments) const;

 private:
  std::optional<std::uint64_t> released_after_;  ///< A release was proposed in place of this version.
};

}  // namespace braid::member
