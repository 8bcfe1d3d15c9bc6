// Braid, Apache-2.0.
//
// The actor by which a node reaches the retained messages. It starts a RetainedKeeper whenever the node leads their
// shard, and passes requests on to that. In a cluster it sends look-ups to the shard's leader, wherever that is.
#pragma once

#include "actors/log/calls/call.hpp"
#include "actors/routing/services.hpp"

namespace braid {

template <>
struct calls::CallOf<FindRetained> : calls::CallTraits<calls::Kind::find_retained, RetainedFound> {};

/// Returns nothing before the broker's own topics exist.
std::optional<ShardId> find_retained_shard(const LogServices& services);

/// Each loop has one, because a node may start before the shard is known. Any of them takes any request.
RetainedActor spawn_retained_front(RoutingServices& services);

}  // namespace braid
