// Braid, Apache-2.0.
//
// Who is a member, and what each has said. How they come by their partitions: `consumer_group_assignment.cpp`.
#include "actors/groups/consumer_group.hpp"

#include <algorithm>

#include "actors/groups/partition_set.hpp"
#include "actors/groups/streams/tasks.hpp"
#include "actors/groups/streams/topology.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

/// A member that waits for partitions asks again so soon.
constexpr std::int64_t kWaitingIntervalMs = 200;
constexpr std::size_t kConsumersExpiredAtOnce = 200;
constexpr std::size_t kConsumerBytes = 1024, kNameBytes = 96, kPartitionOfMemberBytes = 16, kTopicOfMemberBytes = 256;

std::shared_ptr<const ConsumerSubscription> no_subscription() {
  return std::make_shared<const ConsumerSubscription>(
      ConsumerSubscription{{}, std::make_shared<const std::set<std::string>>(), {}, {}});
}

}  // namespace

// Never 0, which a member says in order to join: the first may be answered before there is a target.
ConsumerGroup::ConsumerGroup(const Directory& directory, GroupLimits limits, std::int32_t epoch, GroupKind kind)
    : directory_(directory),
      kind_(kind),
      limits_(limits),
      epoch_(std::max(epoch, 1)),
      assignment_epoch_(epoch_),
      taken_epoch_(epoch_) {}

ConsumerTold ConsumerGroup::heartbeat(const ConsumerHeartbeat& request, const std::string& fresh_member,
                                      std::int64_t now_ms) {
  const bool joins = request.epoch == ConsumerHeartbeat::kJoins;
  const auto [member, error] =
      joins ? admit(request.member.empty() ? fresh_member : request.member, request.instance, false)
            : Found{members_.find(request.member), check_member(request.member, request.instance)};
  if (error != ErrorCode::none) return {error};
  if (request.epoch < 0) return leave(member, request.epoch);
  Member& state = member->second;
  const bool shares = kind_ == GroupKind::share;
  // The answer with its epoch may have been lost.
  const bool is_behind = request.epoch == state.previous_epoch && state.epoch > 0 &&
                         (shares || (request.owned && without(*request.owned, *state.assigned).empty()));
  if (!joins && request.epoch != state.epoch && !is_behind)
    return {ErrorCode::fenced_member_epoch, "the member has to give up its partitions and join again"};

  update(member, request);
  renew_session(*member, now_ms);
  const PartitionSetRef had = state.assigned;
  reconcile(member, request.owned.get(), now_ms);
  ConsumerTold told{
      .member = member->first, .epoch = state.epoch, .interval_ms = limits_.consumer_heartbeat_interval_ms};
  // A member says everything when it does not know what has come of its last heartbeat.
  const bool says_all = shares ? request.names || is_behind
                               : request.rebalance_timeout_ms && (request.names || request.pattern) && request.owned;
  if (joins || says_all || state.assigned != had) told.assignment = state.assigned;
  if (state.settled_at != epoch_ || is_assigning_ || is_stale())
    told.interval_ms = std::min(told.interval_ms, kWaitingIntervalMs);
  return told;
}

void ConsumerGroup::update(Members::iterator member, const ConsumerHeartbeat& request) {
  Member& state = member->second;
  const auto set = [&](auto& field, const auto& value) {
    if (field != value) changed_.insert(member->first);
    field = value;
  };
  if (state.classic) note_change(member);
  set_classic(state, std::nullopt);
  set(state.client_id, request.client_id);
  set(state.client_host, request.client_host);
  // Who joins says all that holds. A static member would else inherit topics from the process before it, and Java's
  // consumer keeps such partitions without reading them.
  const bool joins = request.epoch == ConsumerHeartbeat::kJoins;
  if (request.rack || joins) set(state.rack, request.rack);
  if (request.rebalance_timeout_ms) set(state.rebalance_timeout_ms, std::int64_t{*request.rebalance_timeout_ms});
  if ((request.assignor || joins) && request.assignor != state.assignor) {
    count_vote(state, -1);
    set(state.assignor, request.assignor);
    count_vote(state, 1);
    stale_ = true;
  }
  const auto old = joins ? no_subscription() : state.subscription;
  const bool has_other_rights = old->pattern && old->may_describe != request.may_describe;
  if (request.names || request.pattern || has_other_rights) {
    ConsumerSubscription wanted{request.tenant,
                                request.names ? request.names : old->names,
                                request.pattern.value_or(old->pattern),
                                {},
                                request.process,
                                request.about};
    if (wanted.pattern) wanted.may_describe = request.may_describe;
    stale_ = stale_ || wanted.pattern;
    if (subscribe(state, std::move(wanted))) {
      changed_.insert(member->first);
      begin_epoch();
    }
  }
  if (changed_.contains(member->first)) count_bytes(*member);
}

bool ConsumerGroup::subscribe(Member& member, ConsumerSubscription subscription) {
  const auto [list, is_new] = names_.try_emplace(subscription.names);
  ++list->second.members[subscription.tenant];
  subscription.names = list->first;
  if (is_new) {
    for (const std::string& name : *list->first) list->second.text_bytes += 1 + name.size();
    bytes_ += kNameBytes * list->first->size() + list->second.text_bytes;
    name_count_ += list->first->size();
  }
  pattern_count_ += subscription.pattern.has_value();
  const auto& old = member.subscription;
  const bool differs = !old || old->names != subscription.names || old->pattern != subscription.pattern ||
                       old->tenant != subscription.tenant || old->process != subscription.process ||
                       old->about != subscription.about;
  if (old) drop_names(member);
  member.subscription = std::make_shared<const ConsumerSubscription>(std::move(subscription));
  return differs;
}

void ConsumerGroup::drop_names(const Member& member) {
  pattern_count_ -= member.subscription->pattern.has_value();
  const auto list = names_.find(member.subscription->names);
  auto& users = list->second.members;
  if (const auto tenant = users.find(member.subscription->tenant); --tenant->second == 0) users.erase(tenant);
  if (!users.empty()) return;
  bytes_ -= kNameBytes * list->first->size() + list->second.text_bytes;
  name_count_ -= list->first->size();
  names_.erase(list);
}

void ConsumerGroup::count_vote(const Member& member, int by) {
  if (member.assignor) votes_[static_cast<std::size_t>(*member.assignor)] += by;
}

// -- coming and going -------------------------------------------------------------------------------------------------

ErrorCode ConsumerGroup::check_member(const std::string& id, const std::optional<std::string>& instance) const {
  if (!instance) return members_.contains(id) ? ErrorCode::none : ErrorCode::unknown_member_id;
  const auto known = static_members_.find(*instance);
  if (known == static_members_.end()) return ErrorCode::unknown_member_id;
  return known->second == id ? ErrorCode::none : ErrorCode::fenced_instance_id;
}

ConsumerGroup::Found ConsumerGroup::admit(const std::string& id, const std::optional<std::string>& instance,
                                          bool replaces) {
  const auto same_id = members_.find(id);
  if (same_id != members_.end())
    return {same_id, same_id->second.instance == instance ? ErrorCode::none : ErrorCode::fenced_instance_id};
  if (const auto known = instance ? static_members_.find(*instance) : static_members_.end();
      known != static_members_.end()) {
    const auto old = members_.find(known->second);
    if (!replaces && !old->second.classic && old->second.epoch != ConsumerHeartbeat::kLeavesForAWhile)
      return {members_.end(), ErrorCode::unreleased_instance_id};
    // It finds its partitions as it has left them, and nobody else notices.
    ConsumerMember kept = old->second;
    const PartitionSetRef target = old->second.target;
    erase(old);
    kept.epoch = kept.previous_epoch = 0;
    const auto member = insert(id, std::move(kept));
    member->second.target = target;
    stale_ = stale_ || is_assigning_;
    note_change(member);
    return {member, ErrorCode::none};
  }
  if (members_.size() >= limits_.max_members) return {members_.end(), ErrorCode::group_max_size_reached};
  ConsumerMember fresh;
  fresh.instance = instance;
  fresh.subscription = no_subscription();
  fresh.assigned = fresh.revoking = share({});
  const auto member = insert(id, std::move(fresh));
  note_change(member);
  return {member, ErrorCode::none};
}

ConsumerGroup::Members::iterator ConsumerGroup::insert(const std::string& id, ConsumerMember kept) {
  const auto subscription = std::exchange(kept.subscription, nullptr);
  auto classic = std::exchange(kept.classic, std::nullopt);
  const auto member = members_.try_emplace(id).first;
  Member& state = member->second;
  static_cast<ConsumerMember&>(state) = std::move(kept);
  state.target = state.assigned;
  subscribe(state, *subscription);
  count_vote(state, 1);
  set_classic(state, std::move(classic));
  if (state.instance) static_members_[*state.instance] = id;
  hold(*state.assigned, 1);
  hold(*state.revoking, 1);
  count_bytes(*member);
  return member;
}

void ConsumerGroup::restore(const std::string& id, ConsumerMember kept, std::int64_t now_ms) {
  if (kept.instance && static_members_.contains(*kept.instance)) return void(changed_.insert(id));
  assignment_epoch_ = epoch_ = std::max(epoch_, kept.epoch);
  const auto member = insert(id, std::move(kept));
  Member& state = member->second;
  renew_session(*member, now_ms);
  if (!state.revoking->empty()) rebalances_.set(state.rebalance, member->first, now_ms + state.rebalance_timeout_ms);
  set_settled(state, state.epoch == epoch_ && state.revoking->empty());
  stale_ = true;
}

void ConsumerGroup::erase(Members::iterator member) {
  Member& state = member->second;
  sessions_.drop(state.session);
  rebalances_.drop(state.rebalance);
  hold(*state.assigned, -1);
  hold(*state.revoking, -1);
  drop_names(state);
  count_vote(state, -1);
  set_classic(state, std::nullopt);
  set_settled(state, false);
  if (state.instance) static_members_.erase(*state.instance);
  bytes_ -= state.bytes;
  ++revision_;
  changed_.insert(member->first);
  members_.erase(member);
}

void ConsumerGroup::remove(Members::iterator member) {
  erase(member);
  begin_epoch();
}

ConsumerTold ConsumerGroup::leave(Members::iterator member, std::int32_t epoch) {
  const ConsumerTold told{.member = member->first, .epoch = epoch};
  if (epoch == ConsumerHeartbeat::kLeavesForAWhile) {
    // What it has waits for it until its session is over.
    member->second.epoch = epoch;
    set_settled(member->second, false);
    release_revoking(member);
  } else {
    remove(member);
    assign_if_small();
  }
  return told;
}

LeftGroup ConsumerGroup::leave(const LeaveGroup& request) {
  LeftGroup left;
  for (const LeaveGroup::Member& leaving : request.members) {
    const auto known =
        leaving.member.empty() && leaving.instance ? static_members_.find(*leaving.instance) : static_members_.end();
    const std::string id = known != static_members_.end() ? known->second : leaving.member;
    left.member_errors.push_back(check_member(id, leaving.instance));
    if (left.member_errors.back() == ErrorCode::none) remove(members_.find(id));
  }
  assign_if_small();
  return left;
}

void ConsumerGroup::expire(std::int64_t now_ms) {
  for (std::size_t i = 0; i < kConsumersExpiredAtOnce; ++i) {
    const std::string* due = sessions_.take_due(now_ms);
    if (!due) due = rebalances_.take_due(now_ms);
    if (!due) break;
    remove(members_.find(*due));
  }
  assign_if_small();
}

std::optional<std::int64_t> ConsumerGroup::next_deadline_ms() const {
  const std::int64_t next_ms = std::min(sessions_.next_ms(), rebalances_.next_ms());
  return next_ms == Deadlines::kNone ? std::nullopt : std::optional(next_ms);
}

void ConsumerGroup::shrink(std::size_t bytes) {
  std::vector<std::pair<std::size_t, std::string>> by_size;
  for (const auto& [id, member] : members_)
    by_size.emplace_back(member.bytes + kNameBytes * member.subscription->names->size(), id);
  std::ranges::sort(by_size);
  for (; bytes_ > bytes && !by_size.empty(); by_size.pop_back()) remove(members_.find(by_size.back().second));
}

void ConsumerGroup::renew_session(Members::value_type& member, std::int64_t now_ms) {
  const auto& classic = member.second.classic;
  sessions_.set(member.second.session, member.first,
                now_ms + (classic ? classic->session_timeout_ms : limits_.consumer_session_timeout_ms));
}

void ConsumerGroup::begin_epoch() {
  ++epoch_;
  stale_ = true;
}

void ConsumerGroup::set_topology(std::shared_ptr<const StreamsTopology> topology) {
  constexpr std::size_t decoded_times = 8;
  bytes_ += decoded_times * (topology->encoded.size() - (topology_ ? topology_->encoded.size() : 0));
  topology_ = std::move(topology);
  resolved_.reset();
  changed_.emplace();
}

const ConsumerMember* ConsumerGroup::find(const std::string& id) const {
  const auto member = members_.find(id);
  return member == members_.end() ? nullptr : &member->second;
}

// -- for others -------------------------------------------------------------------------------------------------------

ErrorCode ConsumerGroup::check_commit(const CommitOffsets& request) const {
  const std::int32_t epoch = request.generation;
  if (epoch < 0 && members_.empty()) return ErrorCode::none;
  if (const ErrorCode error = check_member(request.member, request.instance); error != ErrorCode::none) return error;
  const Member& member = members_.at(request.member);
  if (member.classic) return epoch == member.epoch ? ErrorCode::none : ErrorCode::illegal_generation;
  if (!request.knows_member_epochs) return ErrorCode::unsupported_version;
  if (epoch >= member.owns_since && epoch <= member.epoch) return ErrorCode::none;
  const auto was_brought = [&](const auto& offset) {
    TopicId topic = offset.second.topic_id;
    if (resolved_)
      if (const auto part = resolved_->part_by_source.find(topic); part != resolved_->part_by_source.end())
        topic = work_of(part->second);
    return contains(*member.brought, topic, offset.first.partition);
  };
  if (epoch == member.previous_epoch && member.brought && std::ranges::all_of(request.offsets, was_brought))
    return ErrorCode::none;
  return request.producer.value >= 0 ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

ErrorCode ConsumerGroup::check_fetcher(const CheckFetcher& request) const {
  const auto member = members_.find(request.member);
  if (member == members_.end()) return ErrorCode::unknown_member_id;
  if (request.epoch == member->second.epoch) return ErrorCode::none;
  return member->second.classic ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

void ConsumerGroup::note_change(Members::iterator member) {
  ++revision_;
  changed_.insert(member->first);
  count_bytes(*member);
}

void ConsumerGroup::count_bytes(Members::value_type& member) {
  Member& state = member.second;
  std::size_t bytes = kConsumerBytes + 2 * (member.first.size() + state.instance.value_or("").size()) +
                      state.client_id.size() + state.rack.value_or("").size();
  bytes += names_.at(state.subscription->names).text_bytes + 2 * state.subscription->about.size();
  if (state.subscription->pattern) bytes += NamePattern::kMemoryBytes / 4;
  for (const auto& [topic, partitions] : *state.assigned)
    bytes += kTopicOfMemberBytes + kPartitionOfMemberBytes * partitions.size();
  if (state.classic)
    for (const GroupProtocol& protocol : state.classic->protocols)
      bytes += kNameBytes + 2 * protocol.name.size() + protocol.metadata.size();
  bytes_ += bytes - std::exchange(state.bytes, bytes);
}

std::optional<ConsumerChanges> ConsumerGroup::take_changes() {
  if (std::exchange(taken_epoch_, epoch_) == epoch_ && changed_.empty()) return std::nullopt;
  ConsumerChanges changes;
  for (const std::string& id : std::exchange(changed_, {})) {
    const auto member = members_.find(id);
    changes[id] = member == members_.end() ? std::nullopt : std::optional(encode_consumer(member->second));
    if (id.empty()) changes[id] = topology_->encoded;
  }
  return changes;
}

GroupState ConsumerGroup::state() const {
  if (members_.empty()) return GroupState::empty;
  if (kind_ == GroupKind::share) return GroupState::stable;
  if (resolved_ && resolved_->hindrance) return GroupState::not_ready;
  if (assignment_epoch_ < epoch_) return GroupState::assigning;
  return settled_count_ < members_.size() ? GroupState::reconciling : GroupState::stable;
}

ConsumersDescribed ConsumerGroup::describe() const {
  ConsumersDescribed described{ErrorCode::none,   state(),           epoch_,
                               assignment_epoch_, chosen_assignor(), assigned_topics_};
  described.topology = topology_;
  described.members.reserve(members_.size());
  for (const auto& [id, member] : members_)
    described.members.push_back({id, member.client_id, member.client_host, member.instance, member.rack, member.epoch,
                                 member.classic.has_value(), member.subscription, member.assigned, member.target});
  return described;
}

}  // namespace braid
