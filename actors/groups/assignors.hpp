// Braid, Apache-2.0.
//
// Which member of a group is to read which partition (KIP-848). A function of its input alone, so that large groups can
// have it worked out on another thread.
//
//   uniform   all have as many as their subscriptions allow, and as few partitions as possible change hands
//   range     each topic is cut into ranges, in the same order of members: who has partition 3 of one topic has it of
//             all that are as large and have the same subscribers
//   simple    for share groups (KIP-932): each subscriber has some of each topic, and partitions are shared only where
//             there are fewer of them than subscribers
//   sticky    for Streams groups (streams/tasks.hpp)
//
// An extension's begins with what `uniform` has found.
#pragma once

#include <vector>

#include "actors/groups/consumer_messages.hpp"
#include "actors/groups/subscribed_topics.hpp"
#include "persistence/catalog/topic.hpp"

namespace braid {

class Hooks;

struct PluggedAssignor {
  const Hooks& hooks;
  std::string group, rack;  ///< of this node, which leads all partitions
};

struct AssignmentInput {
  struct Member {
    std::string id;
    std::optional<std::string> instance;  ///< ranges go by it, so that a static member finds its own again
    std::shared_ptr<const ConsumerSubscription> subscription;
    PartitionSetRef target;  ///< so far
    std::optional<std::string> rack = {};
  };
  std::int32_t epoch = 0;
  Assignor assignor = Assignor::uniform;
  std::vector<TopicRef> topics;  ///< those that anybody subscribes to are among them, each once
  std::vector<Member> members;
  std::shared_ptr<const StreamsTopology> topology = {};  ///< these two for `sticky`
  std::size_t standbys = 0;
  std::shared_ptr<const PluggedAssignor> plugged = {};  ///< for `of_extension`
};

struct TargetAssignment {
  std::vector<PartitionSetRef> targets;         ///< by member; the very same where it has not changed
  std::shared_ptr<const NamesOfTopics> topics;  ///< that somebody subscribes to
  std::shared_ptr<const TopicNames> names;      ///< the same
  std::shared_ptr<const ResolvedTopology> resolved = {};
};

TargetAssignment assign_partitions(const AssignmentInput& input);

}  // namespace braid
