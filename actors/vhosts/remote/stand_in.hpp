// Braid, Apache-2.0.
//
// Stands in for the queues and the definitions of other nodes. README.md has the rules.
#pragma once

#include <atomic>

#include "actors/queues/delays.hpp"
#include "actors/routing/interface.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/direct_reply.hpp"

namespace braid::amqp {

using QueueStandIn =
    QueueAccess::extend_with<DefinitionsActor, DelayActor>::extend<Answers<PassReplies, RepliesPassed>,
                                                                   Answers<FindSubscribers, SubscribersFound>>;

/// What the loops of a node know of the definitions, and of the nodes that lead queues.
struct FollowerState {
  std::atomic<std::uint64_t> synced_incarnation = 0;  ///< All loops have had a snapshot in this incarnation.
  std::atomic<bool> is_deciding = false;              ///< This node has the store of definitions, and it is restored.
  std::atomic<bool> is_memory_short = false, is_disk_short = false;
};

/// `shard` is one of this loop. The node has `count` stand-ins.
QueueStandIn spawn_queue_stand_in(VhostServices& services, ShardId shard, std::uint32_t count);

// Call these on the stand-in's loop.

/// Fails all open requests and ends their sessions, unless the cluster's services are reachable. Returns whether it
/// did.
bool abandon_sessions_unless_served(const QueueStandIn& stand_in);
/// Whether the leaders have made durable all that was settled here.
bool has_settled_all(const QueueStandIn& stand_in);

}  // namespace braid::amqp
