// Braid, Apache-2.0.
//
// A group's actor while the group is one of KIP-848, and how it becomes one and a classic one again. Whatever a member
// is told is durable before: after a restart all go on with what they have.
#include <utility>

#include "actors/core/work_elsewhere.hpp"
#include "actors/groups/group_actor.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
/// A thousand members with some dozen topics: they are taken over in one handler.
constexpr std::size_t kMostTakenOverBytes = 2u << 20;
}  // namespace

caf::result<ConsumerTold> GroupActor::heartbeat(const ConsumerHeartbeat& request) {
  if (!consumers_) {
    if (request.epoch != ConsumerHeartbeat::kJoins) return ConsumerTold{ErrorCode::unknown_member_id};
    if (const ConsumerTold refused = leave_classic(request); refused.error != ErrorCode::none) return refused;
  }
  if (consumers_->kind() != request.kind)
    return ConsumerTold{ErrorCode::group_id_not_found, "the group of that name is of another kind"};
  consumers_->set_limits(limits_(request.kind));
  if (request.streams) {
    if (!streams_) streams_.emplace(loop().random());
    return answer_when_kept(streams_->heartbeat(*consumers_, request, loop().now_ms()));
  }
  const std::string fresh = request.member.empty() ? fresh_member_id(request.client_id) : std::string();
  return answer_when_kept(consumers_->heartbeat(request, fresh, loop().now_ms()));
}

ConsumerTold GroupActor::leave_classic(const ConsumerHeartbeat& request) {
  if (group_.state() == GroupState::dead) return {ErrorCode::coordinator_not_available};
  if (keeping_) return {ErrorCode::coordinator_load_in_progress};
  if (group_.bytes() > kMostTakenOverBytes)
    return {ErrorCode::group_id_not_found,
            "the classic group of this name is too large to change its protocol while it runs"};
  if (request.streams && group_.members() > 0)
    return {ErrorCode::group_id_not_found,
            "the classic group of this name becomes a Streams group only while it has no members"};
  auto consumers =
      std::make_unique<ConsumerGroup>(directory_, limits_(request.kind), group_.generation(), request.kind);
  const bool are_others = group_.members() > 0 && group_.protocol_type() != kConsumerProtocol;
  if (are_others || !consumers->take_over(group_.members_to_take_over(), request.tenant, loop().now_ms()))
    return {ErrorCode::group_id_not_found,
            "the classic group of this name has members that are no plain consumers, and cannot change its protocol"};
  // Who waits for a rebalance asks again.
  GroupAnswers answers;
  group_.close(answers);
  deliver(answers);
  group_ = Group(limits_(GroupKind::classic));
  kept_version_ = group_.kept_version();
  consumers_ = std::move(consumers);
  return {};
}

/// The log has the group as it was until its first classic generation has begun; a restart before that changes it
/// again.
void GroupActor::return_to_classic(GroupSnapshot snapshot) {
  const bool has_members = !snapshot.members.empty();
  consumers_.reset();
  // Should it change again, the records of those that have left meanwhile have to go.
  ConsumerChanges& gone = unkept_ ? *unkept_ : unkept_.emplace();
  gone.erase(std::string());
  for (const GroupSnapshot::Member& member : snapshot.members) gone[member.id] = std::nullopt;
  group_.restore(std::move(snapshot), loop().now_ms());
  GroupAnswers answers;
  // None of them knows that it leads, and has to watch the topics.
  if (has_members) group_.rebalance(loop().now_ms(), answers);
  settle(answers);
}

void GroupActor::settle_consumers() {
  if (auto input = consumers_->begin_assignment()) assign_elsewhere(std::move(*input));
  if (auto changes = consumers_->take_changes()) {
    // Into those that wait for the disk, which may be thousands.
    ConsumerChanges& all = unkept_ ? *unkept_ : unkept_.emplace();
    for (auto& [member, record] : *changes) all.insert_or_assign(member, std::move(record));
  }
  kept_memory_.set(this, kBytes + consumers_->bytes(), [this] { give_up_memory(); });
  const GroupState state = consumers_->state();
  const GroupKind kind = consumers_->kind();
  if (told_.kind != kind || told_.state != state || told_.subscribed_topics != consumers_->subscribed_topics()) {
    told_ = {
        id_, state, std::string(to_string(kind)), consumers_->members() > 0, kind, consumers_->subscribed_topics()};
    told_generation_ = -1;
    tell(this, owner_, GroupChanged(told_));
  }
  keep_consumers();
  set_timer();
  if (is_keeping_consumers_) return;
  if (auto classic = consumers_->as_classic()) return_to_classic(std::move(*classic));
}

void GroupActor::keep_consumers() {
  if (is_keeping_consumers_ || !unkept_) return;
  is_keeping_consumers_ = true;
  after_keep_ = std::exchange(after_next_keep_, AfterKeep{});
  const auto changes = std::make_shared<ConsumerChanges>(*std::exchange(unkept_, std::nullopt));
  const auto kept = [this, changes](ErrorCode error) {
    is_keeping_consumers_ = false;
    give_out(after_keep_, error);
    if (error == ErrorCode::none && consumers_) return settle_consumers();
    // With whatever comes next.
    (unkept_ ? *unkept_ : unkept_.emplace()).merge(*changes);
    give_out(after_next_keep_, ErrorCode::coordinator_not_available);
  };
  ask(
      this, owner_, KeepConsumers{id_, consumers_->epoch(), *changes, consumers_->kind()},
      [kept](const GroupError& result) { kept(result.error); },
      [kept](const caf::error&) { kept(ErrorCode::coordinator_not_available); });
}

void GroupActor::give_out(AfterKeep& waiting, ErrorCode error) {
  const AfterKeep all = std::exchange(waiting, AfterKeep{});
  count_held(after_keep_.bytes + after_next_keep_.bytes);
  for (const auto& give : all.answers) give(error);
}

void GroupActor::assign_elsewhere(AssignmentInput input) {
  struct Work {
    AssignmentInput input;
    std::optional<TargetAssignment> result = {};
  };
  const auto work = std::make_shared<Work>(Work{std::move(input)});
  is_assigning_ = true;
  // Without a result it is tried again at the next heartbeat.
  const auto finish = [this, work] {
    is_assigning_ = false;
    if (!consumers_) return;
    const bool has_failed = !work->result;
    consumers_->finish_assignment(work->input, std::move(work->result));
    if (!has_failed) settle_consumers();
  };
  work_elsewhere(
      this,
      [work] {
        work->result = assign_partitions(work->input);
        work->input.topics.clear();  // may be all that there are
      },
      finish, finish);
}

}  // namespace braid
