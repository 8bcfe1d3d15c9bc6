// Braid, Apache-2.0.
//
// Log and queues, and who knows the subscribers.
#pragma once

#include "actors/queues/services.hpp"
#include "actors/routing/interface.hpp"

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
};

}  // namespace braid
