// Braid, Apache-2.0.
//
// Tasks as partitions. A group of KIP-848 gives no partition to a member while another has it, and that is all that
// tasks need, when each subtopology is taken for topics that do not exist:
//
//   its work                 who has partition 3 of it runs task 3; there is one such topic
//   its state in a process   who has partition 3 of it has the task's directory there; one such topic for each process
//
// An active task is both, a standby the second alone. So no task runs twice, and no two threads of a process open the
// same store.
#pragma once

#include "actors/groups/assignors.hpp"

namespace braid {

/// Stands for the id that a process has given itself. Never 0.
using ProcessKey = std::uint64_t;
ProcessKey process_key(std::string_view id);

TopicId work_of(std::size_t part);
TopicId state_of(std::size_t part, ProcessKey process);

struct StreamsTasks {
  using ByPart = std::map<std::size_t, std::vector<std::int32_t>>;
  ByPart active, standby;
};
PartitionSet as_partitions(const StreamsTasks& tasks, ProcessKey process);
StreamsTasks as_tasks(const PartitionSet& partitions, const StreamsTopology& topology);

/// Each member runs as many tasks as any other, or one more, and as far as that allows those that it ran, then those
/// whose state it has. Tasks with state get `input.standbys` standbys, as far as there are other processes.
TargetAssignment assign_tasks(const AssignmentInput& input);

}  // namespace braid
