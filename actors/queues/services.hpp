// Braid, Apache-2.0.
//
// The log, and the queues on it.
#pragma once

#include "actors/log/services.hpp"
#include "actors/queues/delays.hpp"
#include "actors/queues/interface.hpp"

namespace braid {

struct QueueServices : LogServices {
  using LogServices::LogServices;

  std::vector<QueueHost> queues;  ///< by loop
  DelayActor delays;              ///< This loop's. It reaches only the queues that this node leads.
  DelayActor delay_stand_in;

  const DelayActor& reach_delays() const { return is_replicated() ? delay_stand_in : delays; }
};

}  // namespace braid
