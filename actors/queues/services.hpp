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
  /// These two are the proxy through which sessions reach queues on any node (actors/vhosts/remote/).
  QueueAccess queue_access;
  DelayActor delay_proxy;
};

}  // namespace braid
