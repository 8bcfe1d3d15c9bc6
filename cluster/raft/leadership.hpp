// Braid, Apache-2.0.
//
// All that a replica knows and does because it leads. Made when an election is won and gone with the term, so nothing
// of one leadership can be mistaken for the next. Inputs only take note; `end_turn` draws the consequences, so what a
// turn has gathered is one message to a follower (batching, §10.2.2).
#pragma once

#include <map>

#include "cluster/raft/errors.hpp"
#include "cluster/raft/own_reads.hpp"
#include "cluster/raft/progress.hpp"
#include "cluster/raft/read_rounds.hpp"
#include "model/result.hpp"

namespace braid::raft {

class Leadership {
 public:
  Leadership(ReplicaId self, Term term, const Limits& limits, Log& log, Output& output);

  const std::map<ReplicaId, Progress>& followers() const { return followers_; }
  /// Of the term's empty entry.
  RaftIndex first_index() const { return first_index_; }
  /// Check-quorum (§6.2): a majority was heard within an election timeout.
  bool has_quorum() const;
  /// It only brings its log to the voters. For its host the term never begins.
  void be_caretaker() { is_caretaker_ = true; }
  /// A caretaker leads until its first commit, and one that removes itself until that is committed (§4.2.2).
  bool has_served() const {
    return is_caretaker_ ? has_committed_in_term() : !log_.members().is_member(self_) && !log_.is_changing_members();
  }

  /// While this learner is a member, what was proposed in this term is committed only when it has synced that too.
  void await_learner(std::optional<ReplicaId> learner) { awaited_learner_ = learner; }
  std::optional<ReplicaId> awaited_learner() const { return awaited_learner_; }

  /// It takes no proposal then.
  bool is_handing_over() const { return transfer_ || is_caretaker_ || !log_.members().is_member(self_); }

  Result<Position, Refusal> propose(Bytes body, std::shared_ptr<const SharedBody> shared);
  Result<Position, Refusal> change_members(MemberChange change, ReplicaId id);
  Outcome<Refusal> transfer_to(ReplicaId id);
  /// For a leader that is about to resign: spares the group an election timeout, if it can.
  void name_successor();

  void count_tick();
  Receipt hear_follower(const Message& message);
  void entries_loaded(ReplicaId follower, std::vector<Entry> entries);
  void snapshot_ended(ReplicaId follower);
  void end_turn(OwnReads& own_reads);
  void shrink() {
    for (auto& follower : followers_) follower.second.shrink();
  }

 private:
  struct Transfer {
    ReplicaId successor;
    std::uint64_t deadline_tick = 0;
    bool told = false;
  };

  /// Before that a leader does not know what former terms have committed (§6.4).
  bool has_committed_in_term() const { return log_.commit() >= first_index_; }
  Position next_position() const { return {term_, index_after(log_.last().index)}; }
  void send_to(ReplicaId to, Payload payload);
  void track_members();
  void serve_reads(OwnReads& own_reads);
  void ask_for_confirmation();

  // replication.cpp
  Progress* find_follower(ReplicaId id);
  void advance_commit();
  void replicate_to(ReplicaId id, Progress& progress);
  void send_append(ReplicaId id, Progress& progress, std::vector<Entry> entries);

  const ReplicaId self_;
  const Term term_;
  const Limits& limits_;
  Log& log_;
  Output& output_;

  const RaftIndex first_index_;
  RaftIndex recent_commit_;  ///< at most an election timeout old: a learner that has it has caught up (§4.2.1)
  std::uint64_t ticks_ = 0;
  std::map<ReplicaId, Progress> followers_;
  std::optional<Transfer> transfer_;
  std::optional<ReplicaId> awaited_learner_;
  bool is_caretaker_ = false;
  ReadRounds read_rounds_;
};

}  // namespace braid::raft
