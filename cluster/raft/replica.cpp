// Braid, Apache-2.0.
//
// What holds in every role: the rules of terms, and that nothing leaves before the vote is on the disk.
#include "cluster/raft/replica.hpp"

namespace braid::raft {
namespace {

/// Behind a vote whose sync hangs. Older ones are lost, as any message may be.
constexpr std::ptrdiff_t max_held_messages = 64;

/// Whether no log can have both, since terms only grow along it.
bool rules_out(Position one, Position other) {
  return (one.index <= other.index && one.term > other.term) || (one.index >= other.index && one.term < other.term);
}

}  // namespace

Replica::Replica(ReplicaId self, std::uint64_t node_start, Vote vote, StoredLog stored, Limits limits)
    : self_(self), limits_(limits), vote_(vote), synced_vote_(vote), log_(std::move(stored)), own_reads_(node_start) {
  assert(limits.election_ticks > 1 && limits.probe_ticks > 0 && limits.window_bytes > 0);
  assert(log_.last().term <= vote.term && vote.term <= max_term && "a term is on the disk before its entries");
  // §3.5: an entry of this term came from its leader, and vouches for all before it.
  agreed_ = log_.last().term == term() ? log_.last().index : log_.commit();
}

Receipt Replica::step(const Message& message) {
  if (message.to != self_) return Receipt::misaddressed;
  if (!message.is_well_formed()) return Receipt::impossible;

  const auto* request = std::get_if<VoteRequest>(&message.payload);
  if (message.term < term()) {  // §3.3
    if (request || message.is_from_leader()) send_to(message.from, HeartbeatReply{});
    return Receipt::taken;
  }
  // §4.2.3: who has a leader gives a candidate nothing, and does not take its term.
  if (request && request->ballot != Ballot::transfer && has_living_leader()) return Receipt::taken;
  if (message.term > term()) enter_term({message.term});  // §3.3

  // §3.6: a leader has all that is committed. What lies before the base is not compared, so nothing else may show it.
  if (const auto* append = std::get_if<Append>(&message.payload);
      append && rules_out(append->previous, log_.applied().last))
    note_contradiction(message.from, Receipt::impossible);
  if (message.is_from_leader()) return note_contradiction(message.from, hear_leader(message));
  if (request)
    consider_candidate(message.from, *request);
  else if (const auto* granted = std::get_if<VoteGranted>(&message.payload))
    count_vote(message.from, granted->ballot);
  else if (leadership_)
    return note_contradiction(message.from, leadership_->hear_follower(message));
  return Receipt::taken;
}

Receipt Replica::note_contradiction(ReplicaId from, Receipt receipt) {
  if (receipt == Receipt::impossible && log_.members().is_member(from)) contradicted_by_ = from;
  return receipt;
}

void Replica::tick(std::uint64_t chance) {
  own_reads_.ask_again();
  if (leadership_) {
    if (leadership_->has_quorum())
      leadership_->count_tick();
    else
      become_follower();  // §6.2
    return;
  }
  if (!is_vote_synced()) return;  // nobody is late with an answer to what has not left
  if (waited_ticks_ == 0) timeout_ticks_ = limits_.election_ticks + chance % limits_.election_ticks;  // §3.4
  if (++waited_ticks_ >= timeout_ticks_) campaign();
}

Output Replica::take_output() {
  if (!is_vote_synced()) {
    // §3.8. Entries wait as well: votes have a file of their own, and no crash may leave the log ahead of that.
    auto& held = output_.messages;
    if (std::ssize(held) > max_held_messages) held.erase(held.begin(), held.end() - max_held_messages);
    Output urgent;
    urgent.vote.swap(output_.vote);
    urgent.term_ended.swap(output_.term_ended);
    return urgent;
  }
  if (leadership_) {
    leadership_->end_turn(own_reads_);
    if (leadership_->has_served()) resign();
  } else if (leader_) {
    report_to_leader();
  }
  output_.write = log_.take_write();
  hand_out_committed();
  return std::exchange(output_, {});
}

void Replica::hand_out_committed() {
  output_.committed = log_.take_committed();
  output_.readable = own_reads_.take_readable(log_.applied().last.index);
  if (!leadership_) return;
  for (const auto& entry : output_.committed)
    if (entry.position.index == leadership_->first_index()) output_.term_began = term();
}

void Replica::send_to(ReplicaId to, Payload payload) {
  output_.messages.push_back({self_, to, term(), std::move(payload)});
}

void Replica::enter_term(Vote vote) {
  assert(vote.term > term());
  become_follower();
  output_.vote = vote_ = vote;
  output_.messages.clear();
  agreed_ = log_.commit();  // §3.6: every later leader has that much
  owes_acceptance_ = false;
}

void Replica::become_follower() {
  if (leadership_) {
    output_.term_ended = term();
    agreed_ = log_.last().index;  // it was this term's leader
  }
  leadership_.reset();
  leader_.reset();
  role_ = Role::follower;
}

void Replica::resign() {
  leadership_->name_successor();
  become_follower();
}

Result<Position, Refusal> Replica::propose(Term resident_term, Bytes body, std::shared_ptr<const SharedBody> shared) {
  if (!leads_in(resident_term)) return Unexpected{Refusal::not_leader};
  return leadership_->propose(std::move(body), std::move(shared));
}

Result<Position, Refusal> Replica::change_members(MemberChange change, ReplicaId id) {
  if (!leadership_) return Unexpected{Refusal::not_leader};
  return leadership_->change_members(change, id);
}

Outcome<Refusal> Replica::transfer_leadership(ReplicaId successor) {
  if (!leadership_) return Unexpected{Refusal::not_leader};
  return leadership_->transfer_to(successor);
}

void Replica::vote_synced(const Vote& vote) {
  assert(synced_vote_.term <= vote.term && vote.term <= term() && !is_vote_synced() && "syncs come once, and in order");
  synced_vote_ = vote;
  if (is_vote_synced() && vote.candidate == self_) count_vote(self_, Ballot::election);
}

void Replica::log_synced(WriteNumber number) {
  log_.write_synced(number);
  owes_acceptance_ = true;
}

void Replica::entries_loaded(const LoadRequest& request, std::vector<Entry> entries) {
  assert(entries.empty() || entries.front().position.index == request.first);
  assert(entries.empty() || entries.back().position.index <= request.last);
  if (leads_in(request.term)) leadership_->entries_loaded(request.follower, std::move(entries));
}

void Replica::snapshot_ended(ReplicaId follower, Term sent_in) {
  if (leads_in(sent_in)) leadership_->snapshot_ended(follower);
}

void Replica::disk_refused() {
  disk_works_ = false;
  if (leadership_)
    resign();
  else if (role_ != Role::follower)
    become_follower();
}

}  // namespace braid::raft
