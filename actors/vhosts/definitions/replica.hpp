// Braid, Apache-2.0.
//
// How changes reach the other loops: an actor on each that applies them to the loop's directory and says so.
#pragma once

#include <deque>
#include <memory>

#include "actors/vhosts/definitions/interface.hpp"
#include "runtime/loop.hpp"
#include "runtime/spelling.hpp"

namespace braid::amqp {

/// One policy makes a change for every queue: a vector would move them all each time that it grows.
using DefinitionChanges = std::deque<DefinitionChange>;
/// Shared by all loops.
struct DefinitionsChanged {
  std::shared_ptr<const DefinitionChanges> changes;
  /// For nodes that have no directory yet: all definitions, with these changes made. Mostly null.
  std::shared_ptr<const DefinitionChanges> snapshot = {};
};
struct DefinitionsSeen {};
using DefinitionReplica = Interface<Answers<DefinitionsChanged, DefinitionsSeen>>;

/// `directory` belongs to `loop` and outlives the actor. While `is_superseded` returns true it ignores changes.
DefinitionReplica spawn_definition_replica(Loop& loop, VhostDirectory& directory,
                                           std::function<bool()> is_superseded = {});

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::DefinitionsChanged)
BRAID_MESSAGE(braid::amqp::DefinitionsSeen)
