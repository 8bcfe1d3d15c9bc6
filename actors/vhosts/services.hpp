// Braid, Apache-2.0.
//
// What keeps AMQP's virtual hosts, and all that it stands on.
#pragma once

#include "actors/routing/services.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/subscription_filter.hpp"

namespace braid {

struct VhostServices : virtual RoutingServices {
  // Spelt out: GCC 12 copies the arguments of a constructor that is inherited from a virtual base.
  VhostServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  amqp::VhostDirectory amqp{loop.random()};  ///< kept by the actor below and its replica on this loop
  amqp::DefinitionsActor amqp_definitions;
  amqp::SubscriptionMatcher subscription_matcher;
};

}  // namespace braid
