// Braid, Apache-2.0.
#include "actors/groups/streams/tasks.hpp"

#include <algorithm>

#include "actors/groups/partition_set.hpp"
#include "actors/groups/streams/topology.hpp"
#include "model/murmur2.hpp"
#include "model/tenant.hpp"

namespace braid {

namespace {

constexpr std::size_t kPartAt = 14;

std::size_t part_of(const TopicId& id) {
  return std::size_t{id.bytes[kPartAt]} << 8 | id.bytes[kPartAt + 1];
}

/// Members are known by their places in the input.
class TaskAssignment {
 public:
  TaskAssignment(const AssignmentInput& input, const ResolvedTopology& resolved)
      : input_(input), topology_(*resolved.topology), given_(input.members.size()), loads_(given_.size()) {
    // Partition before part: who gives up the last ones of its tasks gives up some of each part.
    for (std::size_t part = 0; !resolved.hindrance && !given_.empty() && part < resolved.tasks.size(); ++part)
      for (std::int32_t partition = 0; partition < resolved.tasks[part]; ++partition) tasks_[{partition, part}];
    for (std::size_t m = 0; m < given_.size(); ++m) {
      turns_.push_back(processes_[process_of(m)]++);
      by_load_.insert(standing_of(m));
      const StreamsTasks had = as_tasks(*input.members[m].target, topology_);
      for (const auto* role : {&had.active, &had.standby})
        for (const auto& [part, partitions] : *role)
          for (const std::int32_t partition : partitions)
            if (const auto task = tasks_.find({partition, part}); task != tasks_.end())
              role == &had.active ? void(task->second.ran_at = m) : task->second.stood_by_at.push_back(m);
    }
  }

  void assign_active() {
    if (tasks_.empty()) return;
    const std::size_t share = tasks_.size() / given_.size();
    std::size_t larger_shares = tasks_.size() % given_.size();
    const auto offer = [&](Tasks::value_type& task, std::size_t m) {
      if (!task.second.processes.empty() || loads_[m] > share || (loads_[m] == share && larger_shares == 0)) return;
      larger_shares -= loads_[m] == share;
      give(task, m, given_[m].active);
    };
    for (auto& task : tasks_)
      if (task.second.ran_at) offer(task, *task.second.ran_at);
    for (auto& task : tasks_)
      for (const std::size_t m : task.second.stood_by_at) offer(task, m);
    // One part after the other, since parts differ in their work: each is spread over all.
    std::vector<Tasks::value_type*> left;
    for (auto& task : tasks_)
      if (task.second.processes.empty()) left.push_back(&task);
    std::ranges::stable_sort(left, {}, [](const auto* task) { return task->first.second; });
    for (auto* task : left) offer(*task, by_load_.begin()->member);
  }

  void assign_standbys() {
    if (tasks_.empty()) return;
    const std::size_t copies = std::min(input_.standbys + 1, processes_.size());
    const auto has_state = [&](const auto& task) {
      return !topology_.parts[task.first.second].state_changelog_topics.empty();
    };
    const auto stateful = static_cast<std::size_t>(std::ranges::count_if(tasks_, has_state));
    const std::size_t share = (tasks_.size() + stateful * (copies - 1) + given_.size() - 1) / given_.size();
    const auto offer = [&](Tasks::value_type& task, std::size_t m) {
      const bool takes = has_state(task) && task.second.processes.size() < copies &&
                         std::ranges::count(task.second.processes, process_of(m)) == 0;
      if (takes) give(task, m, given_[m].standby);
      return takes;
    };
    for (auto& task : tasks_) {
      if (const auto m = task.second.ran_at; m && loads_[*m] < share) offer(task, *m);
      for (const std::size_t m : task.second.stood_by_at)
        if (loads_[m] < share) offer(task, m);
    }
    for (auto& task : tasks_)
      while (has_state(task) && task.second.processes.size() < copies)
        for (auto least = by_load_.begin(); !offer(task, least->member);) ++least;
  }

  std::vector<PartitionSetRef> targets() const {
    std::vector<PartitionSetRef> targets;
    for (std::size_t m = 0; m < given_.size(); ++m) {
      PartitionSet target = as_partitions(given_[m], process_of(m));
      const PartitionSetRef& had = input_.members[m].target;
      targets.push_back(target == *had ? had : share(std::move(target)));
    }
    return targets;
  }

 private:
  struct Task {
    std::optional<std::size_t> ran_at;
    std::vector<std::size_t> stood_by_at;
    std::vector<ProcessKey> processes;  ///< that have it now
  };
  using Tasks = std::map<std::pair<std::int32_t, std::size_t>, Task>;
  /// Of members with the same load the processes take turns, so that few tasks do not all go to the threads of one.
  struct Standing {
    std::size_t load, turn, member;
    friend auto operator<=>(const Standing&, const Standing&) = default;
  };

  Standing standing_of(std::size_t m) const { return {loads_[m], turns_[m], m}; }
  ProcessKey process_of(std::size_t m) const { return input_.members[m].subscription->process; }
  void give(Tasks::value_type& task, std::size_t m, StreamsTasks::ByPart& role) {
    role[task.first.second].push_back(task.first.first);
    task.second.processes.push_back(process_of(m));
    by_load_.erase(standing_of(m));
    ++loads_[m];
    by_load_.insert(standing_of(m));
  }

  const AssignmentInput& input_;
  const StreamsTopology& topology_;
  Tasks tasks_;
  std::vector<StreamsTasks> given_;
  std::vector<std::size_t> loads_, turns_;
  std::set<Standing> by_load_;
  std::map<ProcessKey, std::size_t> processes_;  ///< and how many members each has
};

}  // namespace

// Two processes with one key would only be kept from standing by for each other.
ProcessKey process_key(std::string_view id) {
  return ProcessKey{murmur2(id)} << 1 | 1;
}

TopicId state_of(std::size_t part, ProcessKey process) {
  TopicId id;
  for (std::size_t i = 0; i < sizeof process; ++i) id.bytes[i] = static_cast<std::uint8_t>(process >> 8 * i);
  id.bytes[kPartAt] = static_cast<std::uint8_t>(part >> 8);
  id.bytes[kPartAt + 1] = static_cast<std::uint8_t>(part);
  return id;
}

TopicId work_of(std::size_t part) {
  return state_of(part, 0);
}

PartitionSet as_partitions(const StreamsTasks& tasks, ProcessKey process) {
  PartitionSet set;
  for (const auto& [part, partitions] : tasks.active) {
    add_partitions(set, work_of(part), partitions);
    add_partitions(set, state_of(part, process), partitions);
  }
  for (const auto& [part, partitions] : tasks.standby) add_partitions(set, state_of(part, process), partitions);
  return set;
}

StreamsTasks as_tasks(const PartitionSet& set, const StreamsTopology& topology) {
  StreamsTasks tasks;
  for (const auto& [id, partitions] : set) {
    const std::size_t part = part_of(id);
    if (id == work_of(part) || part >= topology.parts.size()) continue;
    for (const std::int32_t partition : partitions)
      if (contains(set, work_of(part), partition))
        tasks.active[part].push_back(partition);
      else if (!topology.parts[part].state_changelog_topics.empty())
        tasks.standby[part].push_back(partition);
  }
  return tasks;
}

TargetAssignment assign_tasks(const AssignmentInput& input) {
  std::map<std::string_view, TopicRef> topics;
  NamesOfTopics by_id;
  TopicNames names;
  const std::string_view tenant =
      input.members.empty() ? std::string_view() : input.members.front().subscription->tenant;
  for (const TopicRef& topic : input.topics)
    if (const auto said = name_within(tenant, topic->name);
        said && input.topology->topics->contains(std::string(*said))) {
      topics.emplace(*said, topic);
      names.insert(by_id[topic->id] = topic->name);
    }
  const auto resolved = std::make_shared<const ResolvedTopology>(resolve(input.topology, [&](std::string_view said) {
    const auto found = topics.find(said);
    return found == topics.end() ? nullptr : found->second;
  }));
  TaskAssignment assignment(input, *resolved);
  assignment.assign_active();
  assignment.assign_standbys();
  return {assignment.targets(), std::make_shared<const NamesOfTopics>(std::move(by_id)),
          std::make_shared<const TopicNames>(std::move(names)), resolved};
}

}  // namespace braid
