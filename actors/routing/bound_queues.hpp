// Braid, Apache-2.0.
//
// The queues that are bound to amq.topic, as a router knows them: one subscriber, which stores what it gets. Who waits
// for stored sessions waits for it too.
#pragma once

#include "actors/routing/interface.hpp"

namespace braid {

/// It subscribes and publishes as this. Even, so that it is the client_number of no identifier.
inline constexpr std::uint64_t kBoundQueuesClient = 1ull << 62;

/// In place of Deliver, when somebody waits.
struct DeliverToQueues {
  std::vector<Delivery> deliveries;
};
struct DeliveredToQueues {
  Errc error = Errc::none;
};
using BoundQueues = Interface<Answers<DeliverToQueues, DeliveredToQueues>>;

}  // namespace braid

BRAID_MESSAGE(braid::DeliverToQueues)
BRAID_MESSAGE(braid::DeliveredToQueues)
