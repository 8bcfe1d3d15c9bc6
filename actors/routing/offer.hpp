// Braid, Apache-2.0.
//
// Deliveries that somebody waits for, and lets go of only with the answer. Two kinds of subscriber get them in place of
// Deliver: the queues that are bound to amq.topic, which store them; and members of shared subscriptions.
#pragma once

#include "actors/routing/interface.hpp"

namespace braid {

/// The queues that are bound to amq.topic are one subscriber, which subscribes and publishes as this. Even, so that it
/// is the client_number of no identifier.
inline constexpr std::uint64_t kBoundQueuesClient = 1ull << 62;

struct OfferDeliveries {
  std::vector<Delivery> deliveries;
  bool can_wait = false;  ///< A stored session still has them, so a member without room refuses them.
  std::uint64_t session = 0;
  std::uint64_t number = 0;  ///< Between nodes, it grows with each offer, and stays when that is sent again.
};
/// With an error some may have been taken all the same. `overloaded`: a member had no room.
struct DeliveriesTaken {
  Errc error = Errc::none;
  std::uint64_t refused = 0;  ///< As in StoredForSessions.
};
using OfferTaker = Interface<Answers<OfferDeliveries, DeliveriesTaken>>;

}  // namespace braid

BRAID_MESSAGE(braid::OfferDeliveries)
BRAID_MESSAGE(braid::DeliveriesTaken)
