// Braid, Apache-2.0.
//
// The actors of this folder beside the stand-in.
#pragma once

#include "actors/log/calls/reattachment.hpp"
#include "actors/vhosts/definitions/followers.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

// Every node has these.

/// One for each loop with a shard.
caf::actor spawn_local_queue_server(VhostServices& services);
/// One per node; `services` by loop. The data node expects so many `reports` from this node.
caf::actor spawn_definition_follower(const std::vector<VhostServices*>& services, std::uint32_t reports);

// The data node has these. `reattachment` is null unless an earlier data node has served.

/// One for each loop.
caf::actor spawn_queue_server(VhostServices& services, std::shared_ptr<calls::Reattachment> reattachment);
/// One per node; `services` by loop.
DefinitionFeed spawn_definition_feed(const std::vector<VhostServices*>& services,
                                     std::shared_ptr<calls::Reattachment> reattachment);

/// The follower and the feed live on the loop of this shard.
inline constexpr ShardId kDefinitionShard{0};

}  // namespace braid::amqp
