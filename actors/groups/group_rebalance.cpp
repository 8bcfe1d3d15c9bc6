// Braid, Apache-2.0.
//
// What members that come, go or stay silent set in motion: rebalances, their time limits, and the static members that
// do not cause any (KIP-345).
#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "actors/groups/group.hpp"

#include "model/portion.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

/// A member that does not know its id yet cannot send heartbeats, so its session timeout cannot count; a client whose
/// connection broke meanwhile must go all the same.
constexpr std::int64_t kFreshMemberTimeout_ms = 5 * 60 * 1000;
/// Members that expire, or are answered: a millisecond or two of work; the others are due at once then.
constexpr std::size_t kExpiredAtOnce = 500, kAnsweredAtOnce = 500;
/// When all that is left are static members that are away, look again after the rebalance timeout, but not in a spin.
constexpr std::int64_t kPostponeAtLeast_ms = 100;

template <class Answer>
Answer failed(ErrorCode error) {
  Answer answer;
  answer.error = error;
  return answer;
}

}  // namespace

void Group::add_member(const std::string& id, JoinGroup request, GroupTicket ticket, std::int64_t now_ms,
                       GroupAnswers& answers) {
  erase_pending(id);
  if (members_.empty()) protocol_type_ = request.protocol_type;
  const auto member = members_.try_emplace(id).first;
  member->second.instance = request.instance;
  if (request.instance) static_members_[*request.instance] = id;
  if (leader_.empty()) leader_ = id;
  if (state_ == GroupState::preparing_rebalance && initial_delay_) joined_meanwhile_ = true;
  deadlines_.set(member->second.deadline, member->first, now_ms + kFreshMemberTimeout_ms);
  update_member(member, std::move(request), ticket, now_ms, answers);
}

void Group::update_member(Members::iterator found, JoinGroup request, GroupTicket ticket, std::int64_t now_ms,
                          GroupAnswers& answers) {
  Member& member = found->second;
  take_protocols(member, request);
  if (member.join_ticket)  // asked twice: the later request is the one that the client waits for
    answer_join(member, failed<JoinedGroup>(ErrorCode::rebalance_in_progress), answers);
  member.join_ticket = ticket;
  ++joins_waiting_;
  rebalance(now_ms, answers);
}

/// A static member is back without its member id: it takes its own place, under a new id that fences the old one.
void Group::replace_static(const std::string& old_id, const std::string& new_id, JoinGroup request, GroupTicket ticket,
                           std::int64_t now_ms, GroupAnswers& answers) {
  const auto old = members_.find(old_id);
  if (old->second.join_ticket) answer_join(old->second, failed<JoinedGroup>(ErrorCode::fenced_instance_id), answers);
  if (old->second.sync_ticket) answer_sync(old->second, failed<SyncedGroup>(ErrorCode::fenced_instance_id), answers);
  deadlines_.drop(old->second.deadline);
  const std::string old_leader = leader_;
  if (leader_ == old_id) leader_ = new_id;

  auto node = members_.extract(old);
  node.key() = new_id;
  const auto member = members_.insert(std::move(node)).position;
  static_members_[*request.instance] = new_id;
  const bool skips_assignment = request.supports_skip_assignment;
  deadlines_.set(member->second.deadline, member->first, now_ms + request.session_timeout_ms);

  if (state_ != GroupState::stable) return update_member(member, std::move(request), ticket, now_ms, answers);
  take_protocols(member->second, request);
  if (select_protocol() != protocol_) {
    member->second.join_ticket = ticket;
    ++joins_waiting_;
    return rebalance(now_ms, answers);
  }
  // Nothing has changed for the others. A returning leader must not assign anew: a stable group would not hand that
  // out. Newer clients are told so (KIP-814); older ones are given the old leader's id, and take themselves for a
  // follower.
  ++kept_version_;
  const bool leads = leader_ == new_id;
  JoinedGroup answer = current_generation(new_id, skips_assignment && leads);
  if (skips_assignment)
    answer.skip_assignment = leads;
  else
    answer.leader = old_leader;
  answers.joins.emplace_back(ticket, std::move(answer));
}

void Group::take_protocols(Member& member, JoinGroup& request) {
  member.client_id = std::move(request.client_id);
  member.client_host = std::move(request.client_host);
  member.session_timeout_ms = request.session_timeout_ms;
  member.rebalance_timeout_ms = std::max<std::int64_t>(request.rebalance_timeout_ms, 0);
  for (GroupProtocol& protocol : request.protocols) protocol.metadata = protocol.metadata.compact();
  // The new ones first: a topic that is in both stays known.
  add_protocols(request.protocols);
  drop_protocols(member.protocols);
  member.protocols = std::move(request.protocols);
  count_bytes(member);
}

void Group::count_bytes(Member& member) {
  std::size_t bytes = kMemberBytes + member.client_id.size() + member.assignment.pinned();
  if (member.instance) bytes += 2 * member.instance->size();
  for (const GroupProtocol& protocol : member.protocols)
    bytes += kProtocolBytes + protocol.name.size() + protocol.metadata.pinned();
  member_bytes_ += bytes - member.bytes;
  member.bytes = bytes;
}

void Group::add_protocols(const std::vector<GroupProtocol>& protocols) {
  for (const GroupProtocol& protocol : protocols) {
    ++protocol_counts_[protocol.name];
    if (protocol_type_ == kConsumerProtocol) subscribed_topics_.add(protocol.metadata);
  }
}

void Group::drop_protocols(const std::vector<GroupProtocol>& protocols) {
  for (const GroupProtocol& protocol : protocols) {
    const auto count = protocol_counts_.find(protocol.name);
    if (--count->second == 0) protocol_counts_.erase(count);
    if (protocol_type_ == kConsumerProtocol) subscribed_topics_.remove(protocol.metadata);
  }
}

void Group::remove_member(Members::iterator found, ErrorCode error, GroupAnswers& answers) {
  const std::string id = found->first;
  Member& member = found->second;
  if (member.join_ticket) answer_join(member, failed<JoinedGroup>(error), answers);
  if (member.sync_ticket) answer_sync(member, failed<SyncedGroup>(error), answers);
  drop_protocols(member.protocols);
  deadlines_.drop(member.deadline);
  if (member.instance) {
    const auto known = static_members_.find(*member.instance);
    if (known != static_members_.end() && known->second == id) static_members_.erase(known);
  }
  settle_sync(member);
  member_bytes_ -= member.bytes;
  members_.erase(found);
  if (leader_ == id) leader_ = members_.empty() ? std::string() : members_.begin()->first;
}

void Group::abandon(const std::string& id, GroupTicket ticket, std::int64_t now_ms, GroupAnswers& answers) {
  const auto found = members_.find(id);
  if (found == members_.end()) return;
  Member& member = found->second;
  if (member.join_ticket == ticket) {
    member.join_ticket.reset();
    --joins_waiting_;
    if (member.fresh) {
      remove_member(found, ErrorCode::unknown_member_id, answers);
      return members_changed(now_ms, answers);
    }
  } else if (member.sync_ticket == ticket) {
    member.sync_ticket.reset();
  } else {
    return;
  }
  renew_session(*found, now_ms);
}

void Group::shrink(std::size_t bytes, std::int64_t now_ms, GroupAnswers& answers) {
  while (!pending_.empty()) erase_pending(pending_.begin()->first);
  std::vector<Members::iterator> largest;
  for (auto member = members_.begin(); member != members_.end(); ++member) largest.push_back(member);
  std::sort(largest.begin(), largest.end(),
            [](const auto& a, const auto& b) { return a->second.bytes > b->second.bytes; });
  for (const auto& member : largest) {
    if (member_bytes_ <= bytes) break;
    if (member->second.join_ticket)
      answer_join(member->second, failed<JoinedGroup>(ErrorCode::group_max_size_reached), answers);
    remove_member(member, ErrorCode::unknown_member_id, answers);
  }
  members_changed(now_ms, answers);
}

void Group::members_changed(std::int64_t now_ms, GroupAnswers& answers) {
  if (state_ == GroupState::stable || state_ == GroupState::completing_rebalance) return rebalance(now_ms, answers);
  if (state_ == GroupState::preparing_rebalance) complete_join_if_ready(now_ms, answers);
}

/// A rebalance waits for ids that were handed out; nothing else does.
void Group::pending_gone(std::int64_t now_ms, GroupAnswers& answers) {
  if (state_ == GroupState::preparing_rebalance) complete_join_if_ready(now_ms, answers);
}

void Group::rebalance(std::int64_t now_ms, GroupAnswers& answers) {
  if (state_ != GroupState::preparing_rebalance) {
    if (state_ == GroupState::completing_rebalance || answered_)
      for (auto& [id, member] : members_)
        if (member.sync_ticket) answer_sync(member, failed<SyncedGroup>(ErrorCode::rebalance_in_progress), answers);
    if (syncs_missing_ > 0)
      for (auto& [id, member] : members_) settle_sync(member);
    answered_.reset();
    sync_deadline_ms_ = kNone;
    const std::int64_t timeout_ms = longest_rebalance_timeout_ms();
    initial_delay_ = state_ == GroupState::empty && limits_.initial_rebalance_delay_ms > 0;
    joined_meanwhile_ = false;
    initial_delay_left_ms_ = std::max<std::int64_t>(timeout_ms - limits_.initial_rebalance_delay_ms, 0);
    join_deadline_ms_ = now_ms + (initial_delay_ ? limits_.initial_rebalance_delay_ms : timeout_ms);
    state_ = GroupState::preparing_rebalance;
  }
  complete_join_if_ready(now_ms, answers);
}

void Group::complete_join_if_ready(std::int64_t now_ms, GroupAnswers& answers) {
  if (initial_delay_) return;
  if (joins_waiting_ == members_.size() && pending_.empty()) complete_join(now_ms, answers);
}

void Group::join_deadline(std::int64_t now_ms, GroupAnswers& answers) {
  if (initial_delay_ && joined_meanwhile_ && initial_delay_left_ms_ > 0) {
    joined_meanwhile_ = false;
    const std::int64_t delay_ms = std::min(limits_.initial_rebalance_delay_ms, initial_delay_left_ms_);
    initial_delay_left_ms_ -= delay_ms;
    join_deadline_ms_ = now_ms + delay_ms;
    return;
  }
  complete_join(now_ms, answers);
}

void Group::complete_join(std::int64_t now_ms, GroupAnswers& answers) {
  initial_delay_ = false;
  if (!remove_some([](const Member& member) { return !member.join_ticket && !member.instance; }, answers)) {
    join_deadline_ms_ = now_ms;
    return;
  }
  join_deadline_ms_ = kNone;
  if (!members_.empty() && !elect_leader()) {
    // Only static members are left and all of them are away: they keep their places until their sessions end.
    join_deadline_ms_ = now_ms + std::max(longest_rebalance_timeout_ms(), kPostponeAtLeast_ms);
    return;
  }

  generation_ = generation_ == std::numeric_limits<std::int32_t>::max() ? 1 : generation_ + 1;
  if (members_.empty()) {
    state_ = GroupState::empty;
    protocol_.reset();
    leader_.clear();
    ++kept_version_;
    return;
  }
  protocol_ = select_protocol();
  state_ = GroupState::completing_rebalance;
  sync_deadline_ms_ = now_ms + longest_rebalance_timeout_ms();
  answered_.emplace();
  answer_waiting(now_ms, answers);
}

void Group::answer_waiting(std::int64_t now_ms, GroupAnswers& answers) {
  std::size_t left = portion(kAnsweredAtOnce);
  for (auto entry = members_.lower_bound(*answered_); entry != members_.end(); ++entry) {
    auto& [id, member] = *entry;
    // A static member that is away keeps its place and its session's end.
    if (!member.join_ticket && !(member.sync_ticket && state_ == GroupState::stable)) continue;
    if (left-- == 0) {
      answered_ = id;
      return;
    }
    renew_session(*entry, now_ms);
    if (member.join_ticket) {
      member.fresh = false;
      if (!std::exchange(member.owes_sync, true) && syncs_missing_++ == 0 && sync_deadline_ms_ == kNone)
        sync_deadline_ms_ = now_ms + longest_rebalance_timeout_ms();
      answer_join(member, current_generation(id, id == leader_), answers);
    } else {
      answer_sync(member, current_assignment(member), answers);
    }
  }
  answered_.reset();
}

/// Takes out members that are unwanted, some hundred at a time; true when none is left.
template <class Unwanted>
bool Group::remove_some(Unwanted unwanted, GroupAnswers& answers) {
  std::size_t left = portion(kExpiredAtOnce);
  for (auto member = members_.begin(); member != members_.end();) {
    const auto next = std::next(member);
    if (unwanted(member->second)) {
      if (left-- == 0) return false;
      remove_member(member, ErrorCode::unknown_member_id, answers);
    }
    member = next;
  }
  return true;
}

/// The leader stays if it has joined again; any member that has will do else.
bool Group::elect_leader() {
  const auto leader = members_.find(leader_);
  if (leader != members_.end() && leader->second.join_ticket) return true;
  for (const auto& [id, member] : members_) {
    if (!member.join_ticket) continue;
    leader_ = id;
    return true;
  }
  return false;
}

/// Every member votes for the first of its protocols that all members can speak; ties go to the first by name.
std::string Group::select_protocol() const {
  std::map<std::string_view, std::size_t> votes;
  for (const auto& [id, member] : members_) {
    for (const GroupProtocol& protocol : member.protocols) {
      if (protocol_counts_.at(protocol.name) != members_.size()) continue;
      ++votes[protocol.name];
      break;
    }
  }
  const auto most =
      std::max_element(votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  return most == votes.end() ? std::string() : std::string(most->first);
}

std::int64_t Group::longest_rebalance_timeout_ms() const {
  std::int64_t longest_ms = 0;
  for (const auto& [id, member] : members_) longest_ms = std::max(longest_ms, member.rebalance_timeout_ms);
  return longest_ms;
}

void Group::answer_join(Member& member, JoinedGroup answer, GroupAnswers& answers) {
  answers.joins.emplace_back(*member.join_ticket, std::move(answer));
  member.join_ticket.reset();
  --joins_waiting_;
}

void Group::answer_sync(Member& member, SyncedGroup answer, GroupAnswers& answers) {
  answers.syncs.emplace_back(*member.sync_ticket, std::move(answer));
  member.sync_ticket.reset();
}

void Group::expire(std::int64_t now_ms, GroupAnswers& answers) {
  if (answered_) return answer_waiting(now_ms, answers);
  for (std::size_t left = portion(kExpiredAtOnce); left > 0; --left) {
    const std::string* due = deadlines_.take_due(now_ms);
    if (!due) break;
    if (const auto pending = pending_.find(*due); pending != pending_.end()) {
      pending_.erase(pending);
      pending_gone(now_ms, answers);
      continue;
    }
    const auto found = members_.find(*due);
    const Member& member = found->second;
    if (!member.fresh && (member.join_ticket || member.sync_ticket)) {
      renew_session(*found, now_ms);  // it waits for us, so it is not expected to send heartbeats
    } else {
      remove_member(found, ErrorCode::unknown_member_id, answers);
      members_changed(now_ms, answers);
    }
  }
  if (join_deadline_ms_ <= now_ms) join_deadline(now_ms, answers);
  if (sync_deadline_ms_ <= now_ms) sync_deadline(now_ms, answers);
}

/// Who has joined and does not ask for its assignment is out.
void Group::sync_deadline(std::int64_t now_ms, GroupAnswers& answers) {
  sync_deadline_ms_ = kNone;
  if (syncs_missing_ == 0) return;
  // The others go with those that do not join again.
  remove_some([](const Member& member) { return member.owes_sync; }, answers);
  members_changed(now_ms, answers);
}

std::optional<std::int64_t> Group::next_deadline_ms() const {
  if (answered_) return 0;
  const std::int64_t next_ms = std::min({join_deadline_ms_, sync_deadline_ms_, deadlines_.next_ms()});
  return next_ms == kNone ? std::nullopt : std::optional(next_ms);
}

void Group::close(GroupAnswers& answers) {
  while (!members_.empty()) remove_member(members_.begin(), ErrorCode::coordinator_not_available, answers);
  while (!pending_.empty()) erase_pending(pending_.begin()->first);
  answered_.reset();
  state_ = GroupState::dead;
  join_deadline_ms_ = sync_deadline_ms_ = kNone;
}

void Group::renew_session(Members::value_type& member, std::int64_t now_ms) {
  deadlines_.set(member.second.deadline, member.first, now_ms + member.second.session_timeout_ms);
}

void Group::settle_sync(Member& member) {
  if (std::exchange(member.owes_sync, false)) --syncs_missing_;
}

void Group::erase_pending(const std::string& id) {
  const auto pending = pending_.find(id);
  if (pending == pending_.end()) return;
  deadlines_.drop(pending->second);
  pending_.erase(pending);
}

void Group::check_invariants() const {
  const auto expect = [](bool holds, const char* what) {
    if (holds) return;
    std::fprintf(stderr, "group invariant broken: %s\n", what);
    std::abort();
  };
  std::size_t joins = 0, syncs = 0, statics = 0, bytes = 0;
  std::map<std::string, std::size_t> counts;
  for (const auto& [id, member] : members_) {
    joins += member.join_ticket ? 1 : 0;
    bytes += member.bytes;
    syncs += member.owes_sync ? 1 : 0;
    expect(member.deadline.is_set(), "every member has a deadline");
    expect(!member.sync_ticket || state_ == GroupState::completing_rebalance || answered_,
           "syncs wait for the leader only");
    expect(!member.join_ticket || state_ == GroupState::preparing_rebalance || answered_,
           "joins wait while others are awaited");
    if (member.instance) {
      ++statics;
      expect(static_members_.at(*member.instance) == id, "an instance has one member");
    }
    for (const GroupProtocol& protocol : member.protocols) ++counts[protocol.name];
    expect(pending_.count(id) == 0, "a member is not pending");
  }
  for (const auto& [id, deadline] : pending_) expect(deadline.is_set(), "every pending id has a deadline");
  expect(joins == joins_waiting_, "waiting joins are counted");
  expect(bytes == member_bytes_, "members' bytes are counted");
  expect(syncs == syncs_missing_, "missing syncs are counted");
  expect(members_.size() + pending_.size() == deadlines_.size(), "no deadline without a member");
  expect(statics == static_members_.size(), "no instance without a member");
  expect(counts == protocol_counts_, "protocols are counted");
  expect(members_.empty() || members_.count(leader_) == 1, "a member leads");
  expect(members_.empty() || std::any_of(counts.begin(), counts.end(),
                                         [&](const auto& count) { return count.second == members_.size(); }),
         "there is a protocol that all members speak");
  expect((state_ == GroupState::preparing_rebalance) == (join_deadline_ms_ != kNone), "a rebalance has an end");
  expect(state_ != GroupState::stable || !members_.empty(), "a stable group has members");
  expect(state_ == GroupState::preparing_rebalance || initial_delay_ || joins_waiting_ == 0 || answered_,
         "no join is forgotten");
}

}  // namespace braid
