// Braid, Apache-2.0.
//
// Asks the leaders of all shards how they use some objects. Nothing is deleted or rewritten without this. These
// functions block, and throw StepFailed.
#pragma once

#include <optional>
#include <vector>

#include "actors/tier/inventory.hpp"

namespace braid::tier {

class Archive;

struct ShardLeader {
  NodeId node;
  LeaderEpoch epoch;
};

/// Returns the leader of each shard, as of a moment after this call began. Later calls to shards go to these leaders or
/// to their successors.
std::vector<ShardLeader> confirm_leaders(Archive& archive);

struct Census {
  unsigned holds = 0;
  std::vector<ObjectUse> objects;  ///< In the order in which they were asked for.
};

/// Adds up the nodes' answers about `count` objects. It returns nothing unless each shard is counted once, at the given
/// leader and in the given epoch.
std::optional<Census> add_up_uses(const std::vector<ShardLeader>& leaders, const std::map<NodeId, NodeUses>& answers,
                                  std::size_t count);

/// It waits a few seconds for shards that are moving.
Census take_census(Archive& archive, const std::vector<AskedObject>& objects = {});

enum class Fate : std::uint8_t { wait, forget, delete_object };

/// Decides about an extent that was loose before the census began. Each section is loose before it is forgotten, so the
/// last one to die finds no live one, and deletes the object.
Fate judge_loose(const AskedObject& asked, const ObjectUse& use);

}  // namespace braid::tier
