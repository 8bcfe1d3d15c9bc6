// Braid, Apache-2.0.
#include "actors/groups/group_actor.hpp"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "actors/core/work_elsewhere.hpp"
#include "actors/groups/offsets_records.hpp"
#include "model/portion.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
constexpr std::size_t kAnswersAtOnce = 500;
/// Records of some hundred members, each of which counts for so much more: they are restored in a millisecond or two.
constexpr std::size_t kRestoredHereBytes = 128u << 10, kRestoredMemberBytes = 128;

/// A group on its way from its records; nobody else has any of it, so any thread may work on it.
struct StoredGroup {
  Bytes record;
  OffsetTable::Consumers members;
  Group classic;
  std::unique_ptr<ConsumerGroup> consumers = {};
  ConsumerChanges unreadable = {};

  std::size_t bytes() const {
    std::size_t all = record.size();
    for (const auto& [id, member] : members) all += kRestoredMemberBytes + member.size();
    return all;
  }
  void restore(std::int64_t now_ms) {
    if (consumers) return restore_consumers(now_ms);
    if (auto generation = decode_group(record)) classic.restore(std::move(*generation), now_ms);
  }
  void restore_consumers(std::int64_t now_ms) {
    const OffsetTable::Consumers records = std::exchange(members, {});
    const bool streams = consumers->kind() == GroupKind::streams;
    KnownSubscriptions known;
    for (const auto& [id, encoded] : records) {
      if (id.empty() && streams)
        if (const auto topology = StreamsTopology::read(encoded)) consumers->set_topology(*topology);
      if (id.empty()) continue;
      if (auto member = decode_consumer(encoded, known); member && (!streams || consumers->topology()))
        consumers->restore(id, std::move(*member), now_ms);
      else
        unreadable[id] = std::nullopt;
    }
  }
};
}  // namespace

template <class Request, class Answer, class Handler>
auto GroupActor::when_restored(Handler handler) {
  return [this, handler](const Request& request) -> caf::result<Answer> {
    ++handled_;
    if (!is_restoring_) return handler(request);
    Answer refused;
    refused.error = ErrorCode::coordinator_load_in_progress;
    if constexpr (std::is_same_v<Request, JoinGroup>) refused.member = request.member;
    return refused;
  };
}

GroupActor::behavior_type GroupActor::make_behavior() {
  set_down_handler([this](const caf::down_msg& down) { asker_gone(down.source.id()); });
  if (!stored_record_.empty() || !stored_consumers_.empty()) restore();
  return {
      when_restored<JoinGroup, JoinedGroup>([this](const JoinGroup& request) { return join(request); }),
      when_restored<SyncGroup, SyncedGroup>([this](const SyncGroup& request) { return sync(request); }),
      when_restored<GroupHeartbeat, GroupError>([this](const GroupHeartbeat& request) -> caf::result<GroupError> {
        if (consumers_) return answer_when_kept(GroupError{consumers_->heartbeat(request, loop().now_ms())});
        const GroupError answer{group_.heartbeat(request, loop().now_ms())};
        set_timer();
        return answer;
      }),
      when_restored<LeaveGroup, LeftGroup>([this](const LeaveGroup& request) { return leave(request); }),
      when_restored<CheckCommit, GroupError>([this](const CheckCommit& check) {
        const GroupError answer{check_commit(*check.request)};
        set_timer();
        return answer;
      }),
      when_restored<CheckFetcher, GroupError>([this](const CheckFetcher& check) {
        return GroupError{consumers_ ? consumers_->check_fetcher(check) : ErrorCode::none};
      }),
      when_restored<DescribeGroup, GroupDescription>(
          [this](const DescribeGroup&) { return consumers_ ? GroupDescription{} : group_.describe(); }),
      when_restored<CloseIfEmpty, GroupError>([this](const CloseIfEmpty&) {
        if ((consumers_ ? consumers_->members() : group_.members()) > 0) return GroupError{ErrorCode::non_empty_group};
        consumers_.reset();
        GroupAnswers answers;
        group_.close(answers);
        settle(answers);
        return GroupError{};
      }),
      [this](const EndGroup&) { quit(); },
      when_restored<ConsumerHeartbeat, ConsumerTold>(
          [this](const ConsumerHeartbeat& request) { return heartbeat(request); }),
      when_restored<DescribeConsumers, ConsumersDescribed>([this](const DescribeConsumers& request) {
        return consumers_ && consumers_->kind() == request.kind ? consumers_->describe()
                                                                : ConsumersDescribed{ErrorCode::group_id_not_found};
      }),
  };
}

void GroupActor::restore() {
  const auto stored = std::make_shared<StoredGroup>(StoredGroup{
      std::exchange(stored_record_, {}), std::exchange(stored_consumers_, {}), Group(limits_(GroupKind::classic))});
  if (!stored->members.empty()) {
    const Generation last = decode_group(stored->record).value_or(Generation{});
    const GroupKind kind = kind_of_type(last.protocol_type);
    stored->consumers = std::make_unique<ConsumerGroup>(directory_, limits_(kind), last.generation, kind);
  }
  const auto work = [stored, now_ms = loop().now_ms()] { stored->restore(now_ms); };
  const auto begin = [this, stored] {
    is_restoring_ = false;
    group_ = std::move(stored->classic);
    consumers_ = std::move(stored->consumers);
    if (!stored->unreadable.empty()) {
      BRAID_LOG_LIMITED(error, "group", {{"group", id_}},
                        "the records of {} members cannot be read: they have to join again", stored->unreadable.size());
      unkept_ = std::move(stored->unreadable);
    }
    GroupAnswers none;
    settle(none);
  };
  is_restoring_ = stored->bytes() > kRestoredHereBytes;
  if (is_restoring_)
    return work_elsewhere(this, work, begin, [this] { quit(caf::make_error(caf::sec::runtime_error)); });
  work();
  begin();
}

ErrorCode GroupActor::check_commit(const CommitOffsets& request) {
  const bool in_transaction = request.producer.value >= 0;
  // Before KIP-447 a producer does not say for whom it commits.
  if (in_transaction && request.generation < 0 && request.member.empty() && !request.instance) return ErrorCode::none;
  if (consumers_) return consumers_->check_commit(request);
  const ErrorCode error = group_.check_commit(request.member, request.instance, request.generation, loop().now_ms());
  // Whoever gets the partition next waits for the transaction.
  return in_transaction && error == ErrorCode::rebalance_in_progress ? ErrorCode::none : error;
}

void GroupActor::on_exit() {
  consumers_.reset();
  GroupAnswers answers;
  group_.close(answers);
  settle(answers);
  kept(ErrorCode::coordinator_not_available);
  deliver_some(outgoing_.size());
  Pinned::on_exit();
}

caf::result<JoinedGroup> GroupActor::join(const JoinGroup& request) {
  group_.set_limits(limits_(GroupKind::classic));
  const GroupTicket ticket = ++last_ticket_;
  std::string fresh;
  if (request.member.empty()) fresh = fresh_member_id(request.instance ? *request.instance : request.client_id);
  if (consumers_ && consumers_->members() == 0 && !is_keeping_consumers_ && !is_assigning_)
    return_to_classic({consumers_->epoch(), std::string(kConsumerProtocol), {}, {}, {}});
  if (consumers_ && consumers_->kind() != GroupKind::consumer) {
    JoinedGroup refused;
    refused.member = request.member;
    refused.error =
        consumers_->members() > 0 ? ErrorCode::inconsistent_group_protocol : ErrorCode::coordinator_load_in_progress;
    return refused;
  }
  if (consumers_) {
    consumers_->set_limits(limits_(GroupKind::consumer));
    return answer_when_kept(consumers_->join(request, fresh, loop().now_ms()));
  }
  auto later = wait(joins_, ticket, request.member.empty() ? fresh : request.member);
  GroupAnswers answers;
  group_.join(request, ticket, fresh, loop().now_ms(), answers);
  settle(answers);
  return later;
}

caf::result<SyncedGroup> GroupActor::sync(const SyncGroup& request) {
  if (consumers_) return answer_when_kept(consumers_->sync(request, loop().now_ms()));
  const GroupTicket ticket = ++last_ticket_;
  auto later = wait(syncs_, ticket, request.member);
  GroupAnswers answers;
  group_.sync(request, ticket, loop().now_ms(), answers);
  settle(answers);
  return later;
}

/// The last member's leave is kept before it is answered: nobody waits for it after a crash.
caf::result<LeftGroup> GroupActor::leave(const LeaveGroup& request) {
  if (consumers_) return answer_when_kept(consumers_->leave(request));
  GroupAnswers answers;
  LeftGroup left = group_.leave(request, loop().now_ms(), answers);
  settle(answers);
  if (!keeping_) return left;
  leaves_.emplace_back(Promise<LeftGroup>(this), std::move(left));
  return leaves_.back().first.later();
}

void GroupActor::settle(GroupAnswers& answers) {
  if (consumers_) return settle_consumers();
  if (group_.state() == GroupState::dead) return deliver(answers);
  kept_memory_.set(this, kBytes + group_.bytes(), [this] { give_up_memory(); });
  tell_owner();
  if (must_keep() && !keeping_) {
    keeping_ = true;
    // Of a large group it takes as long as what has just been from.
    if (group_.members() > portion(kAnswersAtOnce))
      loop().post(guard([this] { keep(); }));
    else
      keep();
  }
  if (keeping_) {
    std::size_t bytes = held_memory_.bytes();
    const auto hold = [&bytes](auto& from, auto& into) {
      const auto bad = [](const auto& answer) { return answer.second.error != ErrorCode::none; };
      const auto first_good = std::stable_partition(from.begin(), from.end(), bad);
      for (auto good = first_good; good != from.end(); ++good) bytes += bytes_of_answer(good->second);
      std::move(first_good, from.end(), std::back_inserter(into));
      from.erase(first_good, from.end());
    };
    // A join that begins a generation has nothing to lose yet; one that returns to a stable group has.
    if (group_.state() == GroupState::stable) hold(answers.joins, held_.joins);
    hold(answers.syncs, held_.syncs);
    count_held(bytes);
  }
  deliver(answers);
  set_timer();
}

/// While another generation is on its way the last one stays what it was.
bool GroupActor::must_keep() const {
  return group_.kept_version() != kept_version_ &&
         (group_.state() == GroupState::stable || group_.state() == GroupState::empty);
}

void GroupActor::keep() {
  constexpr std::size_t kMostRecordBytes = 128 << 20;
  auto snapshot = group_.snapshot();
  // Another one is on its way already: who waits for this one's assignments joins that.
  if (!snapshot) return kept(ErrorCode::rebalance_in_progress);
  kept_version_ = group_.kept_version();
  const auto request = std::make_shared<KeepGroup>(KeepGroup{id_, {std::move(*snapshot), loop().wall_clock()}, {}});
  const auto write = [request] {
    auto& members = request->generation.members;
    try {
      request->record = encode_group(request->generation);
    } catch (const std::bad_alloc&) {
      return;
    }
    if (members.size() > 1) members.erase(members.begin() + 1, members.end());
  };
  const auto hand_over = [this, request] {
    // Not at once: the answers that are to have the error are yet to be held back.
    const auto fail = [this](ErrorCode error) { loop().post(guard([=, this] { kept(error); })); };
    if (request->record.empty()) return fail(ErrorCode::coordinator_not_available);
    // One that the log does not take would fail each snapshot of its shard, and so keep all groups' log from shrinking.
    if (request->record.size() > kMostRecordBytes) {
      BRAID_LOG_LIMITED(warning, "group", {{"group", id_}},
                        "metadata and assignments of {} bytes are too large to store", request->record.size());
      return fail(ErrorCode::unknown_server_error);
    }
    ask(
        this, owner_, std::move(*request), [this](const GroupError& result) { kept(result.error); },
        [this](const caf::error&) { kept(ErrorCode::coordinator_not_available); });
  };
  if (request->generation.members.size() > portion(kAnswersAtOnce)) return loop().offload(write, guard(hand_over));
  write();
  hand_over();
}

void GroupActor::kept(ErrorCode error) {
  keeping_ = must_keep();
  if (keeping_) return keep();
  if (error != ErrorCode::none) --kept_version_;  // who asks again has it written again
  // A generation that has come and gone during the write will never be written.
  const bool is_overtaken = error == ErrorCode::none && group_.kept_version() != kept_version_;
  give_out_held(is_overtaken ? ErrorCode::rebalance_in_progress : error);
  for (auto& [promise, left] : std::exchange(leaves_, {})) promise.deliver(std::move(left));
}

void GroupActor::count_held(std::size_t bytes) {
  held_memory_.set(this, bytes, [this] {
    give_out(after_keep_, ErrorCode::coordinator_not_available);
    give_out(after_next_keep_, ErrorCode::coordinator_not_available);
    give_out_held(ErrorCode::coordinator_not_available);
  });
}

void GroupActor::give_out_held(ErrorCode error) {
  GroupAnswers answers = std::exchange(held_, {});
  count_held(0);
  for (auto& [ticket, answer] : answers.joins)
    if (error != ErrorCode::none) answer.error = error;
  for (auto& [ticket, answer] : answers.syncs)
    if (error != ErrorCode::none) answer.error = error;
  deliver(answers);
}

void GroupActor::deliver(GroupAnswers& answers) {
  for (auto& [ticket, joined] : answers.joins) outgoing_.emplace_back(ticket, std::move(joined));
  for (auto& [ticket, synced] : answers.syncs) outgoing_.emplace_back(ticket, std::move(synced));
  if (!delivering_) deliver_some(portion(kAnswersAtOnce));
}

void GroupActor::deliver_some(std::size_t most) {
  for (; most > 0 && !outgoing_.empty(); --most) {
    auto& [ticket, what] = outgoing_.front();
    if (auto* joined = std::get_if<JoinedGroup>(&what))
      answer(joins_, ticket, *joined);
    else
      answer(syncs_, ticket, std::get<SyncedGroup>(what));
    outgoing_.pop_front();
  }
  delivering_ = !outgoing_.empty();
  if (delivering_) loop().post(guard([this] { deliver_some(portion(kAnswersAtOnce)); }));
}

template <class Answer>
caf::result<Answer> GroupActor::wait(std::unordered_map<GroupTicket, Waiting<Answer>>& into, GroupTicket ticket,
                                     std::string member) {
  const caf::strong_actor_ptr asker = current_sender();  // the promise takes it
  Waiting<Answer> waiting{Promise<Answer>(this), std::move(member)};
  auto later = waiting.promise.later();
  if (asker) {
    waiting.asker = asker->id();
    const auto [known, fresh] = askers_.try_emplace(asker->id());
    if (fresh) {
      known->second.address = caf::actor_cast<caf::actor_addr>(asker);
      monitor(known->second.address);
    }
    known->second.tickets.insert(ticket);
  }
  into.emplace(ticket, std::move(waiting));
  return later;
}

template <class Answer>
void GroupActor::answer(std::unordered_map<GroupTicket, Waiting<Answer>>& from, GroupTicket ticket, Answer& answer) {
  const auto waiting = from.extract(ticket);
  if (waiting.empty()) return;
  waiting.mapped().promise.deliver(std::move(answer));
  const auto asker = askers_.find(waiting.mapped().asker);
  if (asker == askers_.end() || asker->second.tickets.erase(ticket) == 0 || !asker->second.tickets.empty()) return;
  demonitor(asker->second.address);
  askers_.erase(asker);
}

void GroupActor::asker_gone(caf::actor_id id) {
  const auto asker = askers_.extract(id);
  if (asker.empty()) return;
  GroupAnswers answers;
  for (const GroupTicket ticket : asker.mapped().tickets) {
    const auto joining = joins_.extract(ticket);
    const auto syncing = syncs_.extract(ticket);
    group_.abandon(joining.empty() ? syncing.mapped().member : joining.mapped().member, ticket, loop().now_ms(),
                   answers);
  }
  settle(answers);
}

void GroupActor::give_up_memory() {
  const std::size_t before = consumers_ ? consumers_->bytes() : group_.bytes();
  GroupSnapshot slow_to_free = before < kSlowToFreeBytes ? GroupSnapshot{} : group_.members_to_take_over();
  GroupAnswers answers;
  consumers_ ? consumers_->shrink(before / 2) : group_.shrink(before / 2, loop().now_ms(), answers);
  BRAID_LOG_LIMITED(
      warning, "group", {{"group", id_}},
      "memory budget exceeded: this group used {} bytes, more than others, so members were removed; {} are left",
      before, consumers_ ? consumers_->members() : group_.members());
  settle(answers);
  for (GroupSnapshot::Member& member : slow_to_free.members)
    for (GroupProtocol& protocol : member.protocols) let_go_of(loop(), std::move(protocol.metadata));
}

/// Before anybody is answered: who has an answer finds the coordinator informed.
void GroupActor::tell_owner() {
  const bool occupied = group_.members() > 0;
  const bool new_generation = group_.generation() != told_generation_;
  if (occupied == told_.occupied && group_.state() == told_.state && !new_generation &&
      told_.kind == GroupKind::classic)
    return;
  if (occupied != told_.occupied)
    log::debug("group", {{"group", id_}, {"generation", group_.generation()}}, "{}",
               occupied ? "the first member has joined" : "the last member has left");
  told_.group = id_;
  told_.state = group_.state();
  told_.protocol_type = group_.protocol_type().value_or("");
  told_.occupied = occupied;
  told_.kind = GroupKind::classic;
  if (new_generation) {
    told_.subscribed_topics = group_.subscribed_topics();
    told_generation_ = group_.generation();
  }
  tell(this, owner_, GroupChanged(told_));
}

void GroupActor::set_timer() {
  if (consumers_ ? consumers_->members() == 0 : group_.idle()) {
    timer_.cancel();
    idle_timer_ = after(kIdle_ms, [this] { tell(this, owner_, GroupIdle{id_, handled_}); });
    return;
  }
  idle_timer_.cancel();
  const auto due_ms = consumers_ ? consumers_->next_deadline_ms() : group_.next_deadline_ms();
  if (!due_ms) return timer_.cancel();
  if (timer_ && timer_due_ms_ <= *due_ms) return;
  timer_due_ms_ = *due_ms;
  wait_for_peer(this, timer_, std::max<std::int64_t>(*due_ms - loop().now_ms(), 0), [this] {
    GroupAnswers answers;
    consumers_ ? consumers_->expire(loop().now_ms()) : group_.expire(loop().now_ms(), answers);
    settle(answers);
  });
}

}  // namespace braid
