// Braid, Apache-2.0.
//
// The actors that answer proxies, and that keep the definitions of all nodes equal.
#pragma once

#include "actors/log/calls/reattachment.hpp"
#include "actors/vhosts/definitions/followers.hpp"
#include "actors/vhosts/remote/open_shard.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

/// Its channels run on the loop of this shard.
inline constexpr ShardId kDefinitionShard{0};

// Every node has these. The first two are on each loop that has a shard, and `services` are by loop.
QueueServer spawn_queue_server(VhostServices& services);
caf::actor spawn_shard_opener(VhostServices& services, std::vector<QueueServer> servers);
caf::actor spawn_definition_follower(const std::vector<VhostServices*>& services);

// These are among the cluster's services. `reattachment` is null unless those have run before.
caf::actor spawn_definition_server(VhostServices& services);
DefinitionFeed spawn_definition_feed(const std::vector<VhostServices*>& services,
                                     std::shared_ptr<calls::Reattachment> reattachment);

}  // namespace braid::amqp
