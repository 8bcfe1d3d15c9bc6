// Braid, Apache-2.0.
#include "actors/groups/streams/streams_group.hpp"

#include <algorithm>

#include "actors/groups/partition_set.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

/// False when the topology has no such part.
bool add_tasks(const std::vector<StreamsWire::TaskIds>& named, const StreamsTopology& topology,
               StreamsTasks::ByPart& to) {
  for (const auto& [id, partitions] : named) {
    const auto part = topology.part_by_id.find(id.view());
    if (part == topology.part_by_id.end()) return false;
    std::vector<std::int32_t>& all = to[part->second];
    all.insert(all.end(), partitions.begin(), partitions.end());
  }
  return true;
}

StreamsTasks tasks_to_tell(const PartitionSet& partitions, const ConsumerGroup& group) {
  StreamsTasks tasks = as_tasks(partitions, *group.topology());
  // Else it would open the stores of a task that it waits for as a standby's.
  if (group.limits().standbys == 0) tasks.standby.clear();
  return tasks;
}

/// Whether all that it is to give up are halves of tasks that it was waiting for, of which it has not been told.
bool revokes_only_untold(const ConsumerMember& member, const ConsumerGroup& group) {
  if (member.revoking->empty()) return false;
  PartitionSet all = *member.assigned;
  for (const auto& [topic, partitions] : *member.revoking) add_partitions(all, topic, partitions);
  const StreamsTasks had = tasks_to_tell(all, group), keeps = tasks_to_tell(*member.assigned, group);
  return had.active == keeps.active && had.standby == keeps.standby;
}

}  // namespace

ConsumerTold StreamsGroup::heartbeat(ConsumerGroup& group, ConsumerHeartbeat request, std::int64_t now_ms) {
  const StreamsSaid& said = *request.streams;
  if (group.members() == 0) shuts_down_ = false;
  if (said.topology && (!group.topology() || group.topology()->encoded != said.topology->encoded)) {
    if (group.members() > 0)
      return {ErrorCode::streams_invalid_topology,
              "the group has another topology, which changes only while it has no members"};
    group.set_topology(said.topology);
  }
  const ConsumerMember* before = group.find(request.member);
  if (!group.topology() || (!before && !said.topology)) return {ErrorCode::unknown_member_id};
  const StreamsTopology& topology = *group.topology();
  const ProcessKey process = said.process ? *said.process : before ? before->subscription->process : process_key({});
  if (said.topology || said.process) {
    request.names = topology.topics;
    request.process = process;
    request.about = said.about;
  }
  if (StreamsTasks owned; said.active) {
    if (!add_tasks(*said.active, topology, owned.active) || !add_tasks(*said.standby, topology, owned.standby))
      return {ErrorCode::invalid_request, "the member has tasks of an unknown subtopology"};
    request.owned = std::make_shared<const PartitionSet>(as_partitions(owned, process));
  } else if (before && before->epoch == request.epoch && revokes_only_untold(*before, group)) {
    request.owned = before->assigned;  // it names its tasks only when they change, so it would never say so
  }
  ConsumerTold told = group.heartbeat(request, {}, now_ms);
  if (told.error != ErrorCode::none) return told;
  shuts_down_ = shuts_down_ || said.shuts_down;
  const ConsumerMember* member = group.find(request.member);
  if (!member) return told;

  StreamsTold more{group.topology(),
                   group.resolved(),
                   {},
                   shuts_down_,
                   static_cast<std::int32_t>((chance_ + group.revision()) % INT32_MAX) + 1,
                   {}};
  if (told.assignment || request.owned || told.epoch != request.epoch)
    more.tasks = tasks_to_tell(*member->assigned, group);
  if (said.endpoints_epoch != more.endpoints_epoch) more.members = group.describe().members;
  told.streams = std::make_shared<const StreamsTold>(std::move(more));
  return told;
}

}  // namespace braid
