// Braid, Apache-2.0.
//
// The target of a group, and the way of each member there.
#include <algorithm>

#include "actors/groups/consumer_group.hpp"
#include "actors/groups/partition_set.hpp"
#include "actors/log/client_topics.hpp"
#include "model/tenant.hpp"

namespace braid {

namespace {
/// Up to these a target takes a millisecond or so.
constexpr std::size_t kSmallMembers = 50, kSmallNames = 100, kSmallPartitions = 500;
/// More are not looked up one by one: the other thread gets all topics.
constexpr std::size_t kLookedUpNames = 2000;
}  // namespace

// -- the target -------------------------------------------------------------------------------------------------------

void ConsumerGroup::assign_if_small() {
  if (!is_stale() || members_.size() > kSmallMembers || name_count_ > kSmallNames || pattern_count_ > 0) return;
  if (chosen_assignor() == Assignor::of_extension) return;  // nobody knows how long it takes
  std::vector<TopicRef> topics = named_topics();
  std::size_t partitions = 0;
  for (const TopicRef& topic : topics) partitions += topic->partitions.size();
  if (partitions > kSmallPartitions) return;
  const AssignmentInput input = input_with(std::move(topics));
  finish_assignment(input, assign_partitions(input));
}

std::optional<AssignmentInput> ConsumerGroup::begin_assignment() {
  assign_if_small();
  if (!is_stale()) return std::nullopt;
  if (pattern_count_ == 0 && name_count_ <= kLookedUpNames) return input_with(named_topics());
  std::vector<TopicRef> all;
  all.reserve(directory_.size());
  ClientTopics(directory_).for_each([&](const TopicRef& topic) { all.push_back(topic); });
  return input_with(std::move(all));
}

std::vector<TopicRef> ConsumerGroup::named_topics() const {
  std::map<std::string_view, TopicRef> found;
  for (const auto& [names, use] : names_)
    for (const auto& [tenant, members] : use.members)
      for (const std::string& said : *names)
        if (const TopicRef topic = ClientTopics(directory_).find(whole_name(tenant, said)))
          found.emplace(topic->name, topic);
  std::vector<TopicRef> topics;
  for (const auto& [name, topic] : found) topics.push_back(topic);
  return topics;
}

AssignmentInput ConsumerGroup::input_with(std::vector<TopicRef> topics) {
  stale_ = false;
  is_assigning_ = true;
  seen_version_ = directory_.version();
  AssignmentInput input{epoch_,    chosen_assignor(), std::move(topics), {},
                        topology_, limits_.standbys,  limits_.assignor};
  input.members.reserve(members_.size());
  for (const auto& [id, member] : members_)
    input.members.push_back({id, member.instance, member.subscription, member.target, member.rack});
  return input;
}

/// The one that most members ask for.
Assignor ConsumerGroup::chosen_assignor() const {
  if (kind_ == GroupKind::share) return Assignor::simple;
  if (topology_) return Assignor::sticky;
  if (limits_.assignor && std::ranges::max(votes_) == 0) return Assignor::of_extension;
  return static_cast<Assignor>(std::ranges::max_element(votes_) - votes_.begin());
}

void ConsumerGroup::finish_assignment(const AssignmentInput& input, std::optional<TargetAssignment> result) {
  is_assigning_ = false;
  if (input.topology != topology_) result.reset();
  stale_ = stale_ || !result;
  if (!result) return;
  resolved_ = input.members.empty() ? nullptr : std::move(result->resolved);
  assigned_topics_ = std::move(result->topics);
  assigned_names_ = std::move(result->names);
  if (input.epoch == assignment_epoch_) {
    // It was asked for because topics may have changed. If members have too, the next one is due already.
    if (epoch_ != input.epoch ||
        std::ranges::equal(result->targets, input.members, {}, {}, &AssignmentInput::Member::target))
      return;
    assignment_epoch_ = ++epoch_;
  } else {
    assignment_epoch_ = input.epoch;
  }
  settled_count_ = 0;
  auto member = members_.begin();
  for (std::size_t m = 0; m < input.members.size(); ++m) {
    while (member != members_.end() && member->first < input.members[m].id) ++member;
    if (member != members_.end() && member->first == input.members[m].id)
      member->second.target = std::move(result->targets[m]);
  }
}

// -- a member's way ---------------------------------------------------------------------------------------------------

void ConsumerGroup::reconcile(Members::iterator member, const PartitionSet* owned, std::int64_t now_ms) {
  assign_if_small();
  Member& state = member->second;
  if (state.settled_at == assignment_epoch_) return;
  if (kind_ == GroupKind::share && state.assigned != state.target) {
    hold(*state.assigned, -1);
    hold(*(state.assigned = state.target), 1);
    note_change(member);
  }
  if (state.revoking->empty())
    if (PartitionSet surplus = without(*state.assigned, *state.target); !surplus.empty()) {
      state.assigned = share(without(*state.assigned, surplus));
      state.revoking = share(std::move(surplus));
      rebalances_.set(state.rebalance, member->first, now_ms + state.rebalance_timeout_ms);
      note_change(member);
    }
  if (!state.revoking->empty()) {
    // One that joins has no epoch to stay in, and has lost all that it had.
    if (state.epoch > 0 && (!owned || overlap(*state.revoking, *owned))) return;
    release_revoking(member);
    return reconcile(member, owned, now_ms);
  }
  if (state.epoch != assignment_epoch_) {
    if (state.epoch <= 0) state.owns_since = assignment_epoch_;
    state.brought = state.epoch > 0 ? state.assigned : nullptr;
    state.previous_epoch = std::max(std::exchange(state.epoch, assignment_epoch_), 0);
    note_change(member);
  }
  if (const PartitionSet free = free_for(state); !free.empty()) {
    PartitionSet assigned = *state.assigned;
    for (const auto& [topic, partitions] : free) add_partitions(assigned, topic, partitions);
    state.assigned = share(std::move(assigned));
    hold(free, 1);
    note_change(member);
  }
  set_settled(state, *state.assigned == *state.target);
}

void ConsumerGroup::release_revoking(Members::iterator member) {
  Member& state = member->second;
  hold(*std::exchange(state.revoking, share({})), -1);
  state.brought = nullptr;
  rebalances_.drop(state.rebalance);
  // If it has more to give up it stays in its epoch, and commits what it has read of that.
  if (without(*state.assigned, *state.target).empty()) state.owns_since = assignment_epoch_;
  note_change(member);
}

void ConsumerGroup::set_settled(Member& member, bool settled) {
  settled_count_ -= member.settled_at == assignment_epoch_;
  settled_count_ += settled;
  member.settled_at = settled ? assignment_epoch_ : -1;
}

PartitionSet ConsumerGroup::free_for(const Member& member) const {
  PartitionSet free = without(*member.target, *member.assigned);
  for (auto& [topic, partitions] : free)
    if (const auto holders = holders_.find(topic); holders != holders_.end())
      std::erase_if(partitions, [&held = holders->second.of_partition](std::int32_t partition) {
        return static_cast<std::size_t>(partition) < held.size() && held[static_cast<std::size_t>(partition)] != 0;
      });
  std::erase_if(free, [](const auto& topic) { return topic.second.empty(); });
  return free;
}

void ConsumerGroup::hold(const PartitionSet& set, int by) {
  for (const auto& [topic, partitions] : set) {
    Holders& holders = holders_[topic];
    auto& held = holders.of_partition;
    held.resize(std::max(held.size(), static_cast<std::size_t>(partitions.back()) + 1));
    for (const std::int32_t partition : partitions)
      held[static_cast<std::size_t>(partition)] += static_cast<std::uint32_t>(by);
    holders.all += partitions.size() * static_cast<std::size_t>(by);
    if (holders.all == 0) holders_.erase(topic);
  }
}

}  // namespace braid
