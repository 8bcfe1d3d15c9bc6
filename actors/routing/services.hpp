// Braid, Apache-2.0.
//
// Log and queues, and who knows the subscribers.
#pragma once

#include <map>

#include "actors/queues/services.hpp"
#include "actors/routing/interface.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/overtaking_retained.hpp"

namespace braid {

struct RoutingServices : QueueServices {
  using QueueServices::QueueServices;

  /// The log gets the same actors, with as much of their interfaces as it knows of.
  void set_routing(std::vector<RouterActor> by_loop, RetainedActor keeper) {
    routers = std::move(by_loop);
    retained = std::move(keeper);
    batch_routers.assign(routers.begin(), routers.end());
    batch_retainer = retained;
  }

  std::vector<RouterActor> routers;  ///< by loop
  RetainedActor retained;
  std::vector<RetainedActor> retained_fronts;  ///< By loop. `retained` is one of these.
  std::vector<OfferTaker> share_homes;         ///< By loop, on the leader of shard 0. See actors/sessions/shares/.

  /// These watch what goes into the queues of this loop's persistent sessions, by the session's number.
  std::multimap<std::uint64_t, mqtt::OvertakingRetained*> retained_watches;
  void note_for_retained_watches(std::uint64_t session, const std::vector<Delivery>& deliveries) {
    for (auto [at, end] = retained_watches.equal_range(session); at != end; ++at)
      for (const Delivery& each : deliveries) at->second->note_live(each.publication);
  }
};

}  // namespace braid
