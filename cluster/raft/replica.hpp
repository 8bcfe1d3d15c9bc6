// Braid, Apache-2.0.
//
// One member of a Raft group, as a pure state machine. Its host tells it all that happens in a turn (messages, ticks,
// syncs, proposals), then calls `take_output` and does what that says. The same inputs give the same outputs.
#pragma once

#include <memory>
#include <set>

#include "cluster/raft/leadership.hpp"

namespace braid::raft {

class Replica {
 public:
  /// `vote` and `stored` are what the disk has. `node_start` is greater at each start.
  Replica(ReplicaId self, std::uint64_t node_start, Vote vote, StoredLog stored, Limits limits = {});
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  Role role() const { return role_; }
  Term term() const { return vote_.term; }
  /// As far as this replica knows: a hint for clients (§6.2).
  std::optional<ReplicaId> leader() const { return leader_; }
  const Log& log() const { return log_; }
  /// Null unless it leads.
  const Leadership* leadership() const { return leadership_.get(); }
  /// A member whose word has shown that the two have different histories, so that something promised was forgotten.
  /// They may seem to agree again once the logs have grown, so this holds for as long as both are what they were.
  std::optional<ReplicaId> contradicted_by() const {
    return contradicted_by_ && log_.members().is_member(*contradicted_by_) ? contradicted_by_ : std::nullopt;
  }

  Receipt step(const Message& message);
  /// `chance` is any random number: election timeouts are drawn from it.
  void tick(std::uint64_t chance);
  [[nodiscard]] Output take_output();

  /// A resident names the term that it lives in, so one that has slept through an election writes nothing.
  Result<Position, Refusal> propose(Term resident_term, Bytes body, std::shared_ptr<const SharedBody> shared = {});
  Result<Position, Refusal> change_members(MemberChange change, ReplicaId id);
  /// See Leadership. It does nothing unless this replica leads.
  void await_learner(std::optional<ReplicaId> learner) {
    if (leadership_) leadership_->await_learner(learner);
  }
  /// To any other member. Given up after an election timeout.
  Outcome<Refusal> transfer_leadership(ReplicaId successor);
  /// A linearizable read, on any member: see `Output::readable`. It waits as long as there is no leader.
  ReadTicket request_read() { return own_reads_.draw_ticket(); }
  /// As if the election timeout had run out.
  void campaign();
  /// A leader ends its term, and names the follower that has most.
  void resign();
  /// Stands at once, and is heard though the others have a leader: for one that the host knows to be wanted. A learner
  /// leads for long only by this or by a transfer, and then counts in no majority.
  void take_over();
  /// For the only voter of a group that has just been founded on what it wrote alone: it goes on in its term.
  void lead_alone();

  /// Each also stands for those before it.
  void vote_synced(const Vote& vote);
  void log_synced(WriteNumber number);
  /// No entries, if they could not be read.
  void entries_loaded(const LoadRequest& request, std::vector<Entry> entries);
  /// The stream for the message with that receiver and term is over, whole or not.
  void snapshot_ended(ReplicaId follower, Term sent_in);
  /// The journal gives up the applied entries through `index` (log compaction, §5.1).
  void forget_through(RaftIndex index) { log_.forget_through(index); }
  /// Frees the room that empty queues keep for the next entries: for a host of many groups, when this one is idle.
  void shrink() {
    log_.shrink();
    if (leadership_) leadership_->shrink();
  }
  /// The disk fails or hangs: a leader gives up its term. Until it recovers the replica votes, but does not stand.
  void disk_refused();
  void disk_recovered() { disk_works_ = true; }

 private:
  bool leads_in(Term asked) const { return leadership_ && asked == term(); }
  bool is_vote_synced() const { return synced_vote_ == vote_; }
  Receipt note_contradiction(ReplicaId from, Receipt receipt);
  void send_to(ReplicaId to, Payload payload);
  void enter_term(Vote vote);
  void become_follower();
  void hand_out_committed();

  // election.cpp
  bool may_stand() const;
  bool may_take_over() const;
  bool has_living_leader() const;
  void open_ballot(Ballot ballot);
  void consider_candidate(ReplicaId candidate, const VoteRequest& request);
  void note_candidate_behind();
  void count_vote(ReplicaId voter, Ballot ballot);

  // following.cpp
  Receipt hear_leader(const Message& message);
  Receipt accept_append(const Append& append);
  void accept_snapshot(const Snapshot& snapshot);
  void learn_commit(RaftIndex commit);
  void report_to_leader();

  const ReplicaId self_;
  const Limits limits_;
  Vote vote_;
  Vote synced_vote_;
  Log log_;
  OwnReads own_reads_;
  Output output_;
  bool disk_works_ = true;
  std::optional<ReplicaId> contradicted_by_;

  Role role_ = Role::follower;
  std::optional<ReplicaId> leader_;
  std::uint64_t waited_ticks_ = 0;  ///< since a leader was heard, a vote given or a ballot opened
  std::uint64_t timeout_ticks_ = 0;
  bool is_needed_as_caretaker_ = false;  ///< no voter, yet it has refused a candidate since it last had a leader

  RaftIndex agreed_;  ///< a follower's: so far its log is known to be that of this term's leader
  bool owes_acceptance_ = false;
  std::set<ReplicaId> supporters_;  ///< a candidate's
  std::unique_ptr<Leadership> leadership_;
};

}  // namespace braid::raft
