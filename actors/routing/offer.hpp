// Braid, Apache-2.0.
//
// Deliveries that somebody waits for, and lets go of only with the answer. Two kinds of subscriber get them in place of
// Deliver: the queues that are bound to amq.topic, which store them; and a member of a shared subscription that has no
// stored session, when a stored one gives messages on or its client is connected to another node.
#pragma once

#include "actors/routing/interface.hpp"

namespace braid {

/// The queues that are bound to amq.topic are one subscriber, which subscribes and publishes as this. Even, so that it
/// is the client_number of no identifier.
inline constexpr std::uint64_t kBoundQueuesClient = 1ull << 62;

struct OfferDeliveries {
  std::vector<Delivery> deliveries;
  bool can_wait = false;  ///< A stored session still has them, so a member without room refuses them.
};
/// With an error some may have been taken all the same. `overloaded`: a member had no room.
struct DeliveriesTaken {
  Errc error = Errc::none;
};
using OfferTaker = Interface<Answers<OfferDeliveries, DeliveriesTaken>>;

}  // namespace braid

BRAID_MESSAGE(braid::OfferDeliveries)
BRAID_MESSAGE(braid::DeliveriesTaken)
