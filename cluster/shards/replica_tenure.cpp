// Braid, Apache-2.0.
//
// When the shard's partitions are on this node (loans.hpp). What a node knows of the loans may be old, so a replica
// begins a tenure only when the catalog has confirmed the loan *behind* the beginning of its term. Whoever is given the
// shard later has to win a later term, which ends this one: two nodes never serve it at once, and its epochs never go
// back. For the same reason it deposes no leader before the catalog has confirmed that.
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"

namespace braid::cluster {
namespace {

/// For a leader that is in reach to hand over, which costs its clients nothing.
constexpr std::uint32_t patience_ticks = 3;
/// A borrower that has not heard of its loan's end may win the shard back, with the vote of a third that reaches both.
/// Or such a third leads, and has not heard either. No ordinary election helps then. Long enough for one that would.
constexpr std::uint32_t stand_again_ticks = 8;

}  // namespace

bool ShardReplica::is_wanted() const {
  return wanted_leader() == lane_.order().own.node && !lane_.has_ending();
}

const std::set<NodeId>& ShardReplica::keepers() const {
  return set_ ? set_->wanted : lane_.order().keepers;
}

std::size_t ShardReplica::wanted_voters() const {
  return set_ ? keepers().size() : voters_among_keepers(keepers().size());
}

bool ShardReplica::may_lead(raft::ReplicaId replica) const {
  return !raft_->log().members().is_learner(replica);
}

bool ShardReplica::is_able() const {
  // New services would read their state without the entries that are yet to be committed.
  const bool has_old_tail = applied_.index < last_of_tenure_.index && led_term_ == last_of_tenure_.term;
  return leads() && !raft_->leadership()->is_handing_over() && !has_old_tail;
}

void ShardReplica::follow_loans(const Loans& loans) {
  const Loan loan = loans.of(shard());
  const ReplicaSet* set = loans.set_of(shard());
  if (loan == loan_ && (set ? *set == set_ : !set_)) return;
  set_ = set ? std::optional(*set) : std::nullopt;
  if (const Loan before = std::exchange(loan_, loan); before != loan) {
    ticks_of_loan_ = 0;
    has_stood_for_loan_ = false;
    // A node that has been alone goes on with its first assignment.
    if (before.has_leader() || !is_wanted()) end_tenure();
  }
  is_steering_due_ = true;
  lane_.wake(*this);
  lane_.loans_changed();
  lane_.status_changed();
}

std::optional<ShardReplica::Pursuit> ShardReplica::pursuit() const {
  if (has_tenure_ || !raft_ || !is_wanted()) return std::nullopt;
  if (raft_->leadership()) {
    const bool may_serve = lane_.order().may_serve && loan_.epoch > lane_.order().first_epoch;
    return may_serve && is_able() ? std::optional(Pursuit{loan_, led_term_}) : std::nullopt;
  }
  const auto leader = raft_->leader();
  const bool is_gone = leader && !lane_.options().is_in_reach(leader->node);
  const bool is_catching_up = leader && raft_->log().last().term < raft_->term();
  const bool has_waited = has_stood_for_loan_ ? !is_catching_up && ticks_of_loan_ >= stand_again_ticks
                                              : !leader || ticks_of_loan_ >= patience_ticks;
  if (raft_->role() == raft::Role::candidate || !is_standing() || !may_lead(id()) || !(is_gone || has_waited))
    return std::nullopt;
  return Pursuit{loan_, std::nullopt};
}

void ShardReplica::pursue() {
  if (raft_->leadership()) return begin_tenure();
  has_stood_for_loan_ = true;
  ticks_of_loan_ = 0;
  raft_->take_over();
  lane_.wake(*this);
}

void ShardReplica::begin_tenure() {
  if (std::exchange(has_tenure_, true)) return;
  ++tenure_;
  lane_.options().tenure_changed(shard());
  if (shard() == kServiceShard) lane_.status_changed();
}

void ShardReplica::end_tenure() {
  if (!std::exchange(has_tenure_, false)) return;
  ++tenure_;
  last_of_tenure_ = last_written();
  lane_.wake(*this);  // The end of its turn takes the records out that were only in memory.
  lane_.options().tenure_changed(shard());
  if (shard() == kServiceShard) lane_.status_changed();
}

void ShardReplica::lose_term() {
  while (!answers_.empty()) lane_.answer(answers_.pop_front().done, Errc::unknown_outcome);
  end_tenure();
  moving_starts_.clear();
  dropping_.clear();
}

}  // namespace braid::cluster
