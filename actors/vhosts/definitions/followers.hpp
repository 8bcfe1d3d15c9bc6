// Braid, Apache-2.0.
//
// What the store of definitions and the feed to the other nodes (../remote/README.md) say to each other.
#pragma once

#include "actors/vhosts/definitions/replica.hpp"

namespace braid::amqp {

/// A node needs a snapshot with the next batch.
struct FollowerJoined {};
/// The node's exclusive queues have ended with its incarnation.
struct FollowerFenced {
  NodeId node;
};
using DefinitionsLeader = DefinitionsActor::extend<Takes<FollowerJoined>, Takes<FollowerFenced>>;

/// What a new service host finds neither in the catalog nor in the shards.
struct NodeReport {
  std::vector<QueueDescription> queues = {};   ///< The node's local ones.
  std::vector<DefineExchange> exchanges = {};  ///< Those that are not durable.
  std::vector<DefineBinding> bindings = {};    ///< Those with an end that is not durable.
  /// Auto-delete exchanges that have had bindings. They go if none of these comes back.
  std::vector<DropExchange> bound_exchanges = {};
};
/// It is answered when each node has resumed its sessions and reported, or is fenced.
struct AwaitReports {
  DefinitionsLeader leader;
};
using DefinitionFeed = Interface<Answers<AwaitReports, NodeReport>, Answers<DefinitionsChanged, DefinitionsSeen>>;

/// The changes that replace any directory with a copy of this one.
DefinitionChanges make_snapshot(const VhostDirectory& directory);
/// Fills in all but the queues.
void add_transient_definitions(const VhostDirectory& directory, NodeId own, NodeReport& report);

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::FollowerJoined)
BRAID_MESSAGE(braid::amqp::FollowerFenced)
BRAID_MESSAGE(braid::amqp::NodeReport)
BRAID_MESSAGE(braid::amqp::AwaitReports)
