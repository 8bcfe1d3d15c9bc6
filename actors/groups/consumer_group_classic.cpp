// Braid, Apache-2.0.
//
// Classic consumers in a group of KIP-848. Each is told that it is a follower, and that its epoch is the generation; a
// join is its heartbeat with all that it has, a sync tells it its partitions, and "rebalance in progress" is how it is
// made to ask again. None of them waits for another.
#include <algorithm>

#include "actors/groups/consumer_group.hpp"
#include "actors/groups/partition_set.hpp"
#include "codecs/kafka/messages/consumer_protocol.hpp"
#include "model/tenant.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

/// Milliseconds of work to read.
constexpr std::size_t kMostClassicMetadataBytes = 512u << 10;

/// Those of them that there are.
template <class Named>
PartitionSet find_partitions(const Directory& directory, const std::string& tenant, const std::vector<Named>& topics) {
  PartitionSet found;
  for (const Named& named : topics) {
    const TopicRef topic = directory.find(whole_name(tenant, named.topic.view()));
    if (!topic) continue;
    std::vector<std::int32_t> partitions = named.partitions;
    std::erase_if(partitions, [&](std::int32_t index) { return !topic->partition(PartitionIndex{index}); });
    if (!found.contains(topic->id)) add_partitions(found, topic->id, partitions);
  }
  return found;
}

ConsumerSubscription subscription_of(const kafka::ConsumerProtocolSubscription& said, const std::string& tenant) {
  std::set<std::string> names;
  for (const kafka::Text& name : said.topics) names.emplace_hint(names.end(), name.view());
  return {tenant, std::make_shared<const std::set<std::string>>(std::move(names)), {}, {}};
}

}  // namespace

JoinedGroup ConsumerGroup::join(const JoinGroup& request, const std::string& fresh_member, std::int64_t now_ms) {
  JoinedGroup answer;
  answer.member = request.member;
  const auto refuse = [&](ErrorCode error) { return answer.error = error, answer; };
  if (request.session_timeout_ms < limits_.min_session_timeout_ms ||
      request.session_timeout_ms > limits_.max_session_timeout_ms)
    return refuse(ErrorCode::invalid_session_timeout);
  const auto before = members_.find(request.member);
  if (request.protocol_type != kConsumerProtocol ||
      !common_protocol(request.protocols, before == members_.end() ? nullptr : &before->second) ||
      request.protocols.front().metadata.size() > kMostClassicMetadataBytes)
    return refuse(ErrorCode::inconsistent_group_protocol);
  const auto said = kafka::decode_subscription(request.protocols.front().metadata);
  if (!said) return refuse(ErrorCode::inconsistent_group_protocol);
  if (request.member.empty() && !request.instance && request.requires_known_member) {
    answer.member = fresh_member;
    return refuse(ErrorCode::member_id_required);
  }
  if (!request.member.empty() && request.instance)
    if (const ErrorCode error = check_member(request.member, request.instance); error != ErrorCode::none)
      return refuse(error);
  const auto [member, error] = admit(request.member.empty() ? fresh_member : request.member, request.instance, true);
  if (error != ErrorCode::none) return refuse(error);

  Member& state = member->second;
  state.client_id = request.client_id;
  state.client_host = request.client_host;
  state.rebalance_timeout_ms = request.rebalance_timeout_ms;
  // It says all that holds, and inherits nothing from the process that had its instance id before.
  state.rack = said->rack_id ? std::optional(said->rack_id->str()) : std::nullopt;
  if (state.assignor) {
    count_vote(state, -1);
    state.assignor.reset();
    stale_ = true;
  }
  set_classic(state, ConsumerMember::Classic{request.session_timeout_ms, request.protocols});
  if (subscribe(state, subscription_of(*said, request.tenant))) begin_epoch();
  note_change(member);
  renew_session(*member, now_ms);
  const PartitionSet owned = find_partitions(directory_, request.tenant, said->owned_partitions);
  reconcile(member, &owned, now_ms);
  rebalances_.set(state.rebalance, member->first, now_ms + state.rebalance_timeout_ms);
  answer.member = member->first;
  answer.generation = state.epoch;
  answer.protocol_type = kConsumerProtocol;
  answer.protocol = request.protocols.front().name;
  return answer;
}

SyncedGroup ConsumerGroup::sync(const SyncGroup& request, std::int64_t now_ms) {
  SyncedGroup answer;
  const auto [member, error] = find_classic(request.member, request.instance, request.generation);
  answer.error = error;
  if (error != ErrorCode::none) return answer;
  Member& state = member->second;
  renew_session(*member, now_ms);
  rebalances_.drop(state.rebalance);
  answer.protocol_type = kConsumerProtocol;
  answer.protocol = state.classic->protocols.front().name;
  answer.assignment = classic_assignment(state);
  return answer;
}

ErrorCode ConsumerGroup::heartbeat(const GroupHeartbeat& request, std::int64_t now_ms) {
  const auto [member, error] = find_classic(request.member, request.instance, request.generation);
  if (error != ErrorCode::none) return error;
  assign_if_small();
  Member& state = member->second;
  renew_session(*member, now_ms);
  const bool can_go_on = state.epoch != assignment_epoch_ || !state.revoking->empty() ||
                         (state.settled_at != assignment_epoch_ && !free_for(state).empty());
  if (!can_go_on) return ErrorCode::none;
  if (!state.rebalance.is_set()) rebalances_.set(state.rebalance, member->first, now_ms + state.rebalance_timeout_ms);
  return ErrorCode::rebalance_in_progress;
}

ConsumerGroup::Found ConsumerGroup::find_classic(const std::string& id, const std::optional<std::string>& instance,
                                                 std::int32_t generation) {
  const auto member = members_.find(id);
  if (const ErrorCode error = check_member(id, instance); error != ErrorCode::none) return {member, error};
  if (!member->second.classic) return {member, ErrorCode::unknown_member_id};
  return {member, generation == member->second.epoch ? ErrorCode::none : ErrorCode::illegal_generation};
}

/// The way back needs one that all classic members speak.
std::optional<std::string> ConsumerGroup::common_protocol(const std::vector<GroupProtocol>& offered,
                                                          const Member* beside) const {
  const bool is_counted = beside && beside->classic;
  std::set<std::string_view> counted;
  if (is_counted)
    for (const GroupProtocol& protocol : beside->classic->protocols) counted.insert(protocol.name);
  for (const GroupProtocol& protocol : offered) {
    const auto count = protocol_counts_.find(protocol.name);
    const std::size_t speakers = count == protocol_counts_.end() ? 0 : count->second;
    if (speakers - counted.count(protocol.name) == classic_count_ - is_counted) return protocol.name;
  }
  return std::nullopt;
}

void ConsumerGroup::set_classic(Member& member, std::optional<ConsumerMember::Classic> classic) {
  if (member.classic) {
    --classic_count_;
    for (const GroupProtocol& protocol : member.classic->protocols)
      if (const auto count = protocol_counts_.find(protocol.name); --count->second == 0) protocol_counts_.erase(count);
    if (member.revoking->empty()) rebalances_.drop(member.rebalance);
  }
  member.classic = std::move(classic);
  if (!member.classic) return;
  ++classic_count_;
  std::set<std::string> seen;
  std::erase_if(member.classic->protocols, [&](const GroupProtocol& each) { return !seen.insert(each.name).second; });
  for (GroupProtocol& protocol : member.classic->protocols) {
    protocol.metadata = protocol.metadata.compact();
    ++protocol_counts_[protocol.name];
  }
}

Bytes ConsumerGroup::classic_assignment(const Member& member) const {
  kafka::ConsumerProtocolAssignment assignment;
  for (const auto& [id, partitions] : *member.assigned)
    if (const TopicRef topic = directory_.find(id))
      if (const auto said = name_within(member.subscription->tenant, topic->name))
        assignment.assigned_partitions.push_back({kafka::Text(*said), partitions});
  return kafka::encode_assignment(assignment, 0);
}

bool ConsumerGroup::take_over(const GroupSnapshot& classic, const std::string& tenant, std::int64_t now_ms) {
  for (const GroupSnapshot::Member& old : classic.members) {
    const auto said = kafka::decode_subscription(old.protocols.front().metadata);
    auto had = kafka::decode_assignment(old.assignment);
    if (old.assignment.empty()) had = kafka::ConsumerProtocolAssignment{};
    if (classic.protocol_type != kConsumerProtocol || !said || !had || (had->user_data && !had->user_data->empty()))
      return false;
    ConsumerMember member;
    member.instance = old.instance;
    member.client_id = old.client_id;
    member.client_host = old.client_host;
    member.rebalance_timeout_ms = old.rebalance_timeout_ms;
    member.classic = ConsumerMember::Classic{old.session_timeout_ms, old.protocols};
    member.subscription = std::make_shared<const ConsumerSubscription>(subscription_of(*said, tenant));
    member.epoch = member.previous_epoch = member.owns_since = classic.generation;
    // In the middle of a rebalance it may still have what it said when it joined, and the leader has not told yet.
    PartitionSet has = find_partitions(directory_, tenant, had->assigned_partitions);
    if (old.assignment.empty()) has = find_partitions(directory_, tenant, said->owned_partitions);
    member.assigned = share(std::move(has));
    member.revoking = share({});
    restore(old.id, std::move(member), now_ms);
    changed_.insert(old.id);
  }
  // What two say that they have is nobody's until both have let go of it.
  for (auto& [id, member] : members_) {
    PartitionSet disputed = *member.assigned;
    for (auto& [topic, partitions] : disputed)
      std::erase_if(partitions, [&held = holders_.at(topic).of_partition](std::int32_t partition) {
        return held[static_cast<std::size_t>(partition)] == 1;
      });
    std::erase_if(disputed, [](const auto& topic) { return topic.second.empty(); });
    if (disputed.empty()) continue;
    member.target = member.assigned = share(without(*member.assigned, disputed));
    member.revoking = share(std::move(disputed));
    set_settled(member, false);
    rebalances_.set(member.rebalance, id, now_ms + member.rebalance_timeout_ms);
  }
  return true;
}

std::optional<GroupSnapshot> ConsumerGroup::as_classic() const {
  if (classic_count_ != members_.size() || state() != GroupState::stable || rebalances_.size() != 0 || is_assigning_ ||
      stale_)
    return std::nullopt;
  const auto protocol = common_protocol(members_.begin()->second.classic->protocols, nullptr);
  if (!protocol) return std::nullopt;
  GroupSnapshot snapshot{epoch_, std::string(kConsumerProtocol), *protocol, members_.begin()->first, {}};
  for (const auto& [id, member] : members_)
    snapshot.members.push_back({id, member.instance, member.client_id, member.client_host,
                                member.classic->session_timeout_ms, member.rebalance_timeout_ms,
                                member.classic->protocols, classic_assignment(member)});
  return snapshot;
}

}  // namespace braid
