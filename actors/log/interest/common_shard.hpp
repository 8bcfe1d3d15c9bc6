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
  constexpr std::int64_t kLookAgainMs = 5;
  if (services.subscriber_shards->is_open(services.common_shard()))
    return services.cluster_interest.when_in_force(done);
  services.loop.after(kLookAgainMs, [&services, done, epoch = services.shard_life.epoch()] {
    if (!epoch.expired()) when_common_filters_apply(services, done);
  });
}

}  // namespace braid::interest
