// Braid, Apache-2.0.
#include "actors/node/bound_connections.hpp"

#include "actors/core/connected_client.hpp"
#include "actors/node/node.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kCheckEveryMs = 2000;

constexpr auto is_bound = [](const auto& each) {
  return each.second.client && each.second.client->is_bound_to_shards();
};

}  // namespace

void end_bound_connections(Services& services) {
  for (const auto& each : services.sessions.all())
    if (is_bound(each)) tell_from_outside(each.second.session, DrainSession{});
}

bool pin_for_bound_connections(Services& services) {
  if (!services.shard_life.is_here() || std::ranges::none_of(services.sessions.all(), is_bound)) return false;
  for (ShardId shard{0}; shard.value < services.state_shards; ++shard.value) services.lending.pin(shard);
  return true;
}

void watch_bound_connections(Services& services) {
  const std::int64_t every_ms = std::min(kCheckEveryMs, services.settings.cluster.spread_after_ms / 4);
  services.loop.after(until_next_round(services.loop, every_ms), [&services] {
    if (!services.is_replicated() || pin_for_bound_connections(services) || !services.settings.extensions.load.empty())
      watch_bound_connections(services);
  });
}

}  // namespace braid
