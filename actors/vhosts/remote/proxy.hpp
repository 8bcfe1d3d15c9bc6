// Braid, Apache-2.0.
//
// What sessions talk to in place of the queues and the definitions, wherever those are. README.md has the rules.
#pragma once

#include <atomic>

#include "actors/queues/delays.hpp"
#include "actors/routing/interface.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/direct_reply.hpp"

namespace braid::amqp {

using QueueProxy =
    QueueAccess::extend_with<DefinitionsActor, DelayActor>::extend<Answers<PassReplies, RepliesPassed>,
                                                                   Answers<FindSubscribers, SubscribersFound>>;

/// What the loops of a node know of the definitions, and of the nodes that lead queues.
struct FollowerState {
  std::atomic<std::uint64_t> synced_incarnation = 0;  ///< All loops have had a snapshot in this incarnation.
  std::atomic<bool> is_deciding = false;              ///< This node has the store of definitions, and it is restored.
  std::atomic<bool> is_memory_short = false, is_disk_short = false;
};

/// `shard` is one of this loop. The node has `count` proxies.
QueueProxy spawn_queue_proxy(VhostServices& services, ShardId shard, std::uint32_t count);

// Call these on the proxy's loop.

/// Fails all open requests and ends their sessions, unless the cluster's services are reachable. Returns whether it
/// did.
bool abandon_sessions_unless_served(const QueueProxy& proxy);
/// Whether that would fail any request.
bool has_unserved_requests(const QueueProxy& proxy);
/// Whether the leaders have made durable all that was settled here. If not, they are asked to do so at once.
bool await_settlements(const QueueProxy& proxy);

}  // namespace braid::amqp
