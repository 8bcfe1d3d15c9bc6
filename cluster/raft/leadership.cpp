// Braid, Apache-2.0.
//
// What a leader decides: which entries it takes, who belongs to the group, who leads next, what may be read.
#include "cluster/raft/leadership.hpp"

namespace braid::raft {

Leadership::Leadership(ReplicaId self, Term term, const Limits& limits, Log& log, Output& output)
    : self_(self),
      term_(term),
      limits_(limits),
      log_(log),
      output_(output),
      first_index_(next_position().index),
      recent_commit_(first_index_) {
  // §6.4: an empty entry, however full the tail is, since only its commit can empty that.
  log_.append_entry({next_position()});
  track_members();
}

void Leadership::send_to(ReplicaId to, Payload payload) {
  output_.messages.push_back({self_, to, term_, std::move(payload)});
}

bool Leadership::has_quorum() const {
  return log_.members().has_majority([&](ReplicaId id) { return id == self_ || followers_.at(id).is_alive(limits_); });
}

Result<Position, Refusal> Leadership::propose(Bytes body, std::shared_ptr<const SharedBody> shared) {
  if (is_handing_over()) return Unexpected{Refusal::handing_over};  // §3.10: the successor has to catch up
  Entry entry{next_position(), std::move(body), nullptr, std::move(shared)};
  if (log_.tail_bytes() > 0 && log_.tail_bytes() + entry.size_bytes() > limits_.tail_bytes)
    return Unexpected{Refusal::tail_full};
  log_.append_entry(std::move(entry));
  return log_.last();
}

Result<Position, Refusal> Leadership::change_members(MemberChange change, ReplicaId id) {
  if (is_handing_over()) return Unexpected{Refusal::handing_over};
  // §4.1: one at a time. A former leader's change that this log lacks could still win, until this term has a commit
  // (Ongaro's correction of 2015).
  if (log_.is_changing_members() || !has_committed_in_term()) return Unexpected{Refusal::change_pending};
  auto changed = log_.members().changed_by(change, id);
  if (!changed) return Unexpected{Refusal::wrong_replica};
  if (change == MemberChange::promote && id != self_) {
    const Progress& learner = followers_.at(id);
    if (learner.match() < recent_commit_ || !learner.is_alive(limits_)) return Unexpected{Refusal::learner_behind};
  }
  log_.append_entry({next_position(), {}, std::make_shared<const Membership>(std::move(*changed))});
  track_members();
  return log_.last();
}

void Leadership::track_members() {
  std::erase_if(followers_, [&](const auto& follower) { return !log_.members().is_member(follower.first); });
  for (const auto id : log_.members().everybody())
    if (id != self_) followers_.try_emplace(id, log_.last().index);
}

Outcome<Refusal> Leadership::transfer_to(ReplicaId id) {
  if (is_handing_over()) return Unexpected{Refusal::handing_over};
  if (id == self_ || !log_.members().is_member(id)) return Unexpected{Refusal::wrong_replica};
  transfer_ = Transfer{id, ticks_ + limits_.election_ticks};
  return ok;
}

void Leadership::name_successor() {
  std::optional<ReplicaId> best;
  for (const auto& [id, progress] : followers_) {
    if (!log_.members().is_voter(id) || !progress.is_alive(limits_)) continue;
    if (!best || progress.match() > followers_.at(*best).match()) best = id;
  }
  if (best) send_to(*best, TimeoutNow{});
}

void Leadership::count_tick() {
  if (++ticks_ % limits_.election_ticks == 0) recent_commit_ = std::max(recent_commit_, log_.commit());
  if (transfer_ && ticks_ >= transfer_->deadline_tick) transfer_.reset();  // §3.10: it failed, work goes on
  for (auto& [id, progress] : followers_) {
    progress.count_tick(limits_);
    send_to(id, Heartbeat{log_.commit()});  // §3.4
  }
  if (read_rounds_.is_running()) ask_for_confirmation();
}

Receipt Leadership::hear_follower(const Message& message) {
  assert(message.term == term_);
  Progress* progress = find_follower(message.from);
  if (!progress) return Receipt::taken;  // removed since
  // Only an answer shows that the way is open in both directions.
  if (!message.is_a<ReadRequest>()) progress->heard_from();

  if (const auto* accepted = std::get_if<AppendAccepted>(&message.payload)) {
    if (accepted->received > log_.last().index) return Receipt::impossible;
    progress->append_accepted(*accepted);
  } else if (const auto* rejected = std::get_if<AppendRejected>(&message.payload)) {
    progress->append_rejected(*rejected, log_);
  } else if (const auto* request = std::get_if<ReadRequest>(&message.payload)) {
    read_rounds_.add_reader(message.from, request->ticket);
  } else if (const auto* confirmed = std::get_if<LeaderConfirmed>(&message.payload)) {
    read_rounds_.count_confirmation(message.from, confirmed->round);
  }
  return Receipt::taken;
}

void Leadership::end_turn(OwnReads& own_reads) {
  advance_commit();
  for (auto& [id, progress] : followers_) replicate_to(id, progress);
  if (has_committed_in_term()) serve_reads(own_reads);
  // §3.10: with the whole log the successor is sure of everybody's vote.
  if (transfer_ && !transfer_->told && followers_.at(transfer_->successor).match() == log_.last().index) {
    send_to(transfer_->successor, TimeoutNow{});
    transfer_->told = true;
  }
}

void Leadership::serve_reads(OwnReads& own_reads) {
  if (const auto request = own_reads.take_request()) read_rounds_.add_reader(self_, request->ticket);
  while (true) {  // a sole voter's round ends as it begins
    for (const auto& [reader, ticket] : read_rounds_.take_confirmed(log_.members())) {
      const ReadIndex answer{ticket, log_.commit()};
      if (reader == self_)
        own_reads.index_named(answer);
      else
        send_to(reader, answer);
    }
    if (!read_rounds_.is_round_due()) return;
    read_rounds_.begin_round(self_);
    ask_for_confirmation();
  }
}

void Leadership::ask_for_confirmation() {
  for (const auto id : log_.members().voters)
    if (id != self_) send_to(id, ConfirmLeader{read_rounds_.round()});
}

}  // namespace braid::raft
