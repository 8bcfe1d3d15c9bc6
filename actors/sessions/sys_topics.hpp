// Braid, Apache-2.0.
//
// Publishes the broker's figures under $SYS/broker at an interval: one actor for the node, which asks every loop for a
// copy of its counters. The values are retained so that a new subscriber gets them at once, but in memory only: they
// say nothing after a restart. In a cluster the other nodes report their counters to the service host, which publishes
// the sums.
#pragma once

#include <vector>

#include "actors/log/calls/call.hpp"
#include "actors/routing/services.hpp"

namespace braid::calls {

struct ReportCounters {
  std::vector<std::uint64_t> values;  ///< Of the metrics that $SYS shows, in the order of their table.
};
struct CountersReported {};

template <>
struct CallOf<ReportCounters> : CallTraits<Kind::report_counters, CountersReported> {};

}  // namespace braid::calls

namespace braid::mqtt {

using SysTopicsActor = caf::typed_actor<caf::reacts_to<MessagesStored>>;

/// On the first of the loops; not to be called when mqtt.sys_interval is off.
SysTopicsActor spawn_sys_topics(std::vector<RoutingServices*> all);

}  // namespace braid::mqtt
