// Braid, Apache-2.0.
//
// Standing and voting (§3.4). A replica first asks whether it would win (pre-vote, §9.6) and only then takes a new
// term, so one that is cut off comes back with the term that it left with, and deposes nobody.
#include "cluster/raft/replica.hpp"

namespace braid::raft {

bool Replica::may_stand() const {
  if (!disk_works_ || term() == max_term) return false;
  if (log_.members().is_voter(self_) || is_needed_as_caretaker_) return true;
  // §4.2.2: until its removal is committed, its log may be the only one that can win.
  return log_.is_changing_members() && log_.members_before_changes(1).is_voter(self_);
}

// Safety rests on the voters' majorities alone, and a leader need not be one of them (§4.2.2).
bool Replica::may_take_over() const {
  return may_stand() || (disk_works_ && term() != max_term && log_.members().is_learner(self_));
}

bool Replica::has_living_leader() const {
  return leadership_ || (leader_ && waited_ticks_ < limits_.election_ticks);
}

void Replica::campaign() {
  if (leadership_) return;
  become_follower();
  if (may_stand()) open_ballot(Ballot::pre_vote);
}

void Replica::take_over() {
  if (!leadership_ && may_take_over()) open_ballot(Ballot::transfer);
}

void Replica::lead_alone() {
  assert(log_.members() == Membership{{self_}} && role_ == Role::follower && synced_vote_ == (Vote{term(), self_}));
  role_ = Role::candidate;
  count_vote(self_, Ballot::election);
}

void Replica::open_ballot(Ballot ballot) {
  const bool binding = ballot != Ballot::pre_vote;
  if (ballot == Ballot::transfer) is_needed_as_caretaker_ = false;
  if (binding) enter_term({Term{term().value + 1}, self_});
  role_ = binding ? Role::candidate : Role::pre_candidate;
  waited_ticks_ = 0;
  supporters_.clear();
  for (const auto id : log_.members().voters)
    if (id != self_) send_to(id, VoteRequest{ballot, log_.last()});
  if (!binding) count_vote(self_, ballot);  // a real vote counts when it is synced, its own too
}

// §4.1: the members are not consulted. Either of the two may be a voter by an entry that has not come here yet.
void Replica::consider_candidate(ReplicaId candidate, const VoteRequest& request) {
  if (log_.last() == Position{}) return;  // before its first snapshot nobody can have made it one
  if (request.last < log_.last()) return note_candidate_behind();  // §3.6.1
  if (request.ballot != Ballot::pre_vote) {
    if (vote_.candidate && vote_.candidate != candidate) return;  // §3.4: one vote in a term
    if (!vote_.candidate) output_.vote = vote_ = Vote{term(), candidate};
    if (role_ == Role::pre_candidate) become_follower();
    waited_ticks_ = 0;
  }
  send_to(candidate, VoteGranted{request.ballot});
}

// Raft is live because who refuses a candidate for its log can stand instead. A learner may be asked by one that goes
// by a promotion which was never committed: that one needs its vote then, and refuses its own to all who do not.
void Replica::note_candidate_behind() {
  const Membership& members = log_.members();
  const bool may_belong = members.is_learner(self_) || log_.is_changing_members();
  if (role_ == Role::follower && !members.is_voter(self_) && may_belong) is_needed_as_caretaker_ = true;
}

void Replica::count_vote(ReplicaId voter, Ballot ballot) {
  const bool was_asked =
      ballot == Ballot::pre_vote ? role_ == Role::pre_candidate : role_ == Role::candidate && is_vote_synced();
  if (!was_asked || !log_.members().is_voter(voter)) return;
  supporters_.insert(voter);
  if (!log_.members().has_majority([&](ReplicaId id) { return supporters_.contains(id); })) return;
  if (ballot == Ballot::pre_vote) return open_ballot(Ballot::election);

  assert(synced_vote_ == (Vote{term(), self_}));
  role_ = Role::leader;
  leader_ = self_;
  waited_ticks_ = 0;
  leadership_ = std::make_unique<Leadership>(self_, term(), limits_, log_, output_);
  if (std::exchange(is_needed_as_caretaker_, false)) leadership_->be_caretaker();
}

}  // namespace braid::raft
