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

void await_end_of_bound_connections(Services& services) {
  if (!services.serves_directly || std::ranges::none_of(services.sessions.all(), is_bound))
    return services.member->count_bound_connections(false);
  services.loop.after(until_next_round(services.loop, kCheckEveryMs),
                      [&services] { await_end_of_bound_connections(services); });
}

}  // namespace

void end_bound_connections(Services& services) {
  services.serves_directly = false;
  for (const auto& each : services.sessions.all())
    if (is_bound(each)) tell_from_outside(each.second.session, DrainSession{});
}

void watch_bound_connections(Services& services) {
  services.member->count_bound_connections(true);
  await_end_of_bound_connections(services);
}

}  // namespace braid
