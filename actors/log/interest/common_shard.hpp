// Braid, Apache-2.0.
//
// The other nodes hear of the common shard's filters only once it is open, which may be later than the start of
// the cluster's services.
#pragma once

#include <functional>

#include "actors/log/services.hpp"

namespace braid::interest {

/// As ClusterInterest::when_in_force, for those filters. `done` is dropped if the epoch of the cluster's services ends
/// first.
inline void when_common_filters_apply(LogServices& services, const std::function<void()>& done) {
  const auto is_open = [&services] { return services.subscriber_shards->is_open(services.common_shard()); };
  if (is_open()) return services.cluster_interest.when_in_force(done);
  const Lifetime epoch = services.shard_life.epoch();
  services.loop.when([is_open, epoch] { return epoch.expired() || is_open(); },
                     [&services, done, epoch] {
                       if (!epoch.expired()) services.cluster_interest.when_in_force(done);
                     });
}

}  // namespace braid::interest
