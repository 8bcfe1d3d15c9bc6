// Braid, Apache-2.0.
//
// A shard on one node: Raft's replica, with the lane's journal as its log and its votes' file.
//
//   only state | history, in memory too | applied | tail: batches are in their logs, all else waits | last
//
// A follower that needs what the history has not any more gets a copy (copy.hpp).
#pragma once

#include <map>

#include "cluster/raft/replica.hpp"
#include "cluster/shards/convoy.hpp"
#include "cluster/shards/copy.hpp"
#include "cluster/shards/lag.hpp"
#include "cluster/shards/order.hpp"
#include "cluster/shards/records.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::cluster {

class Lane;

/// Between the heartbeats of a lane that rests: a third of the least that a follower waits for one.
inline constexpr std::int64_t rest_tick_ms = 1000;

class ShardReplica final : public Quorum {
 public:
  /// `is_whole`: the journal has every entry that it ever had.
  ShardReplica(Lane& lane, ShardLog& log, bool is_whole);

  ShardId shard() const { return log_.shard(); }
  ShardLog& log() const { return log_; }

  // replica.cpp
  /// With the lane's first order, and each later one.
  void follow_order();
  void hear(NodeId from, const ShardMessage& message);
  void send(raft::ReplicaId to, ShardMessage::Body body);
  void tick();
  bool knows_leader() const { return raft_ && raft_->leader(); }
  /// No heartbeat is overdue, nor any answer to one.
  bool is_in_touch() const;
  std::optional<raft::ReplicaId> contradicted_by() const { return raft_ ? raft_->contradicted_by() : std::nullopt; }
  void end_turn();
  void forget_through(RaftIndex index);
  /// When all its history has gone for its age, so does the room that its queues have kept since they were last busy.
  void shrink_if_idle();
  /// For good. What waits has an unknown outcome.
  void stop();
  /// For an entry that the lane writes together with those of other shards: writes all before it. False if that one is
  /// not to be written now: it is there already, or not in Raft's log, or a term or a cut has to go ahead.
  bool write_up_to(raft::Position position);
  /// That one is about to be given to the journal, whose answer is for the result.
  AppendDone begin_write(const raft::Entry& entry, const ReplicatedEntry& stored, std::size_t disk_bytes);

  // replica_residents.cpp
  bool knows(PartitionId) const override;
  LogState state(PartitionId) const override;
  Offset committed_end(PartitionId) const override;
  void read(ReadRequest, std::function<void(ReadResult)> done) override;
  Errc append(AppendRequest, AppendDone done) override;
  Errc refusal_to_insist() const override;
  Errc set_log_starts(std::span<const LogStart>, AppendDone done) override;
  Errc drop(PartitionId, AppendDone done) override;
  /// The lane serves, and has room.
  /// Nothing if no entry has come of it; else that is to be written before anything else is asked.
  std::optional<raft::Entry> propose_batch(ShardBatch batch, std::shared_ptr<const raft::SharedBody> shared,
                                           AppendDone done);
  /// As far as that is not done.
  void write_proposed();

  // replica_tenure.cpp
  /// A *tenure* is a time in which the shard's partitions are on this node, in one term and by one loan. The number
  /// changes when one begins or ends.
  std::uint32_t tenure() const { return tenure_; }
  /// Residents are at work in it, and are answered.
  bool serves() const { return has_tenure_; }
  const Loan& assignment() const { return loan_; }
  void follow_loans(const Loans& loans);
  std::size_t wanted_voters() const;
  /// What it wants to go on with, once the catalog has confirmed the loan.
  struct Pursuit {
    Loan loan;
    std::optional<Term> led_term;  ///< with one it begins a tenure, without one an election
    friend bool operator==(const Pursuit&, const Pursuit&) = default;
  };
  std::optional<Pursuit> pursuit() const;
  void pursue();
  /// What waits has an unknown outcome.
  void lose_term();

  // replica_leading.cpp
  /// It leads, and has applied all that others committed.
  bool leads() const { return led_term_ && raft_ && raft_->leadership(); }
  /// Its residents wait for nothing but this node's disk: a majority of others has what they have written.
  bool is_outrun() const { return serves() && leads() && raft_->log().commit() > raft_->log().synced(); }
  std::size_t led_tail_bytes() const { return leads() ? tail_bytes_ : 0; }
  bool lacks_copy() const;
  /// A follower is behind; or no leader is known, so that this one may soon have such a follower.
  bool needs_history() const;
  /// Nobody, unless it leads.
  std::set<NodeId> in_sync() const;
  /// Mostly without making a set: it is done for every shard at every tick.
  void add_status_to(LaneStatus& all) const;
  /// To whom copies are on their way from here, unless the shard is empty.
  void add_open_offers_to(std::multiset<NodeId>& open) const;
  /// From one of these something was fetched. A follower without room only looks at an offer, every few seconds.
  bool is_being_copied() const;
  /// No majority is in reach until that node has its copy. Clients wait for it, so neither pace nor budget holds it
  /// back.
  bool waits_for_copy_at(NodeId node) const;
  /// Offers a copy to a follower that waits for one, and returns false if there is none. A follower that is to replace
  /// a voter of a replica set gets an offer only with `also_for_moves`. While many of the lane's offers are `open`,
  /// only a joint one is made, which is not added to them.
  bool make_offer(bool also_for_moves, std::multiset<NodeId>& open);
  /// Each has a megabyte on its way at most. Those of empty shards are not counted, but a turn makes no more.
  static constexpr std::size_t most_open_offers = 8;

  // replica_convoy.cpp
  /// From the history, as far as shared bodies are in this step. If not even the first is, the convoy gets the request.
  void load(raft::LoadRequest request, const std::function<bool(const raft::SharedBody&)>& is_in_step);
  bool has_history_for(NodeId node) const;
  /// A copy for that node begins or ends, so that it will soon lack what others do.
  bool is_about_to_join(NodeId node) const;
  /// With what its part has; without a part the last.
  void send_joint_piece(JointOffer& offer);
  /// A follower's, of a JointPiece. If so each of its batches gets `make_way_for`, and `write_copied` by any replica of
  /// the journal.
  bool accepts(NodeId from, const ShardMessage& message) const;
  void make_way_for(const ShardBatch& batch) { copy_->make_way_for(batch); }
  void write_copied(ShardBatch batch);
  void go_on_behind(const JointPiece& piece);

  // replica_copying.cpp
  /// Voters and learners.
  std::vector<raft::ReplicaId> other_members() const;
  /// That log is the shard's, and what it has on the disk reaches to `end` and is committed so far.
  bool has_committed(PartitionId partition, Offset end) const;
  /// A follower fetches these logs again from where they are damaged.
  void repair(const std::vector<DamagedRange>& ranges);

  // replica_leaving.cpp
  /// At the start. It may be of a replica that is no more, and is given up like a copy.
  void note_found_log() { has_found_logs_ = true; }
  /// It is apart, and is neither here nor wanted here.
  bool is_kept_elsewhere() const { return set_ && !has_copy() && !is_kept_here(); }
  /// False if it is wanted here, or has nothing to give up.
  bool ask_to_leave();

  bool is_awake = false;  ///< the lane's: it is to have an `end_turn`

 private:
  /// An entry of the tail.
  struct Written {
    raft::Position position;
    std::vector<ShardBatch::Target> targets;  ///< none, if it is no batch
    Offset behind_marker{-1};                 ///< if it ends a transaction
    std::size_t bytes = 0;                    ///< as the lane has counted it
    std::vector<LogCut> gaps{};               ///< where its logs ended on the disk, if that was before it

    static Written of(const ReplicatedEntry& entry, std::size_t bytes);
  };
  /// A resident's request that is answered when this entry is applied.
  struct Answer {
    RaftIndex index;
    AppendDone done;
  };
  struct Offer {
    bool is_made = false, is_taken_up = false, has_logs = false;
    std::uint32_t silent_ticks = 0, failed_reads = 0;
    LogRange failed{};                ///< what the last read that failed was for
    LogRange sent{};                  ///< what the last piece was for
    std::uint64_t on_its_way = 0;     ///< the number of the offer or the last piece, until it has arrived or is lost
    std::uint64_t written_bytes = 0;  ///< to the shard, since the last piece was read
    std::shared_ptr<JointOffer> joint{};
    bool is_alone = false;            ///< it is known to be no joint one
    std::uint32_t ticks_outside = 0;  ///< since it has had a part in a convoy
  };

  raft::ReplicaId id() const;
  void start();
  /// With a new identity, and no entry.
  void begin_empty(std::span<const LogCut> cuts);
  bool recover(const ShardPosition& stored, const std::vector<ReplicatedEntry>& tail);
  void found(const ShardPosition& stored);
  void begin_raft(raft::StoredLog stored);
  void step(raft::ReplicaId from, const RaftFrame& frame);
  bool is_standing() const;
  void write_entries(const std::vector<raft::Entry>& entries);
  raft::Position last_written() const { return tail_.empty() ? applied_ : tail_[tail_.size() - 1].position; }
  void drop_starts_past(const ShardBatch& batch);
  void write_batch(raft::Position position, ShardBatch batch, AppendDone done);
  void uncount(const Written& gone);
  /// The mark as it is now, with where the log ends and what is applied. `synced` is dropped if Raft has begun anew.
  void save(raft::Position last, raft::Position applied, std::span<const LogCut> cuts, std::function<void()> synced);
  AppendDone count_write(std::size_t bytes);
  void when_written(std::function<void()> synced);
  /// Takes the entries behind `kept` from the tail; says what that means to the logs.
  std::vector<LogCut> take_back(RaftIndex kept);
  LogCut cut_at(PartitionId partition, Offset end) const;
  void apply(const std::vector<raft::Entry>& entries);
  void drop_for_good(PartitionId partition);

  /// What a resident is told of a read.
  ReadResult judge(const ReadRequest& request, ReadResult result);
  void propose(const ShardChange& change, AppendDone done);
  /// Without writing it. Nothing if the term has ended.
  std::optional<raft::Entry> propose_entry(Bytes body, std::shared_ptr<const raft::SharedBody> shared, AppendDone done);
  /// Behind all that was asked before.
  void answer_in_turn(AppendDone done);
  void forget_applied(const ShardChange& change);

  NodeId wanted_leader() const { return loan_.leader; }
  bool is_wanted() const;
  /// Those of all shards, unless it is apart.
  const std::set<NodeId>& keepers() const;
  /// A learner is promoted first: as the leader it would wait for that for ever.
  bool may_lead(raft::ReplicaId replica) const;
  /// It leads, is not handing over, and has committed all that it has written in its last tenure.
  bool is_able() const;
  void begin_tenure();
  void end_tenure();

  void lead();
  bool are_members_as_wanted() const;
  void steer_members();
  /// Of a voter, while this replica leads.
  bool is_in_sync(raft::ReplicaId voter) const;
  bool has_caught_up(raft::ReplicaId member) const;
  void hear_follower(raft::ReplicaId from, const ShardMessage::Body& body);
  void hear_joint_fetch(Offer& offer, const JointFetch& fetch);
  void send_piece(raft::ReplicaId follower, CopyPiece piece);
  /// An offer or a piece.
  void send_for_copy(raft::ReplicaId follower, ShardMessage::Body body);
  void note_arrival(raft::ReplicaId follower, std::uint64_t number);
  void end_offer(raft::ReplicaId follower);
  void count_silence();
  void count_lags();
  /// The one of two keepers that does not vote.
  std::optional<raft::ReplicaId> find_second() const;
  void await_second();
  void add_status_of_set_to(LaneStatus& all) const;

  void look_for_forgotten(raft::ReplicaId from, const RaftFrame& frame);
  void hear_offer(raft::ReplicaId from, const CopyOffer& offer);
  void begin_copying(std::vector<LogCut> cuts, std::function<void()> then);
  void fetch_copy(raft::ReplicaId from, const CopyOffer& offer);
  void go_on_copying();
  void end_copy(bool is_whole);
  void tick_copying();
  /// Of all that the journal has of the shard.
  std::vector<LogCut> cuts_of_everything() const;

  // replica_room.cpp
  bool may_fall_behind(NodeId node) const;
  bool can_spare(NodeId node) const;
  bool is_spared() const;
  /// It serves, and cannot do without a voter whose disk is low.
  bool needs_low_disk() const;
  bool lacks_room_for_copy() const;
  bool would_fill_disk(const raft::Append& append) const;
  /// Its entries can be read.
  bool declines_for_room(raft::ReplicaId from, Term term, const raft::Append& append);

  bool has_copy() const { return mark_.is_copying || !mark_.members.voters.empty(); }
  bool is_kept_here() const;
  bool is_to_leave() const { return raft_ && (has_copy() || has_found_logs_) && !is_kept_here(); }
  void grant_leave(raft::ReplicaId to);
  void leave(raft::Position as_of);

  Lane& lane_;
  ShardLog& log_;
  Journal& journal_;
  const bool is_whole_;
  bool has_found_logs_ = false;  ///< and has not left since
  ReplicaMark mark_;
  /// Null before the first order, while a mark that begins or ends a copy is on its way to the disk, and at the end.
  std::unique_ptr<raft::Replica> raft_;
  raft::Position applied_;
  Fifo<Written> tail_;
  std::size_t tail_bytes_ = 0;
  Fifo<raft::Entry> history_;
  std::size_t longest_history_ = 0;  ///< in the room that it has now
  std::uint64_t writes_begun_ = 0, writes_ended_ = 0;
  Fifo<std::pair<std::uint64_t, std::function<void()>>> when_written_;
  std::uint32_t ticks_as_candidate_ = 0;

  Loan loan_;
  std::optional<ReplicaSet> set_;
  std::uint32_t tenure_ = 0, ticks_of_loan_ = 0;
  bool has_tenure_;
  bool has_stood_for_loan_ = false;
  raft::Position last_of_tenure_;  ///< The last entry of its last tenure.

  // Of residents: what they have asked is in force for them at once.
  Fifo<Answer> answers_;
  std::map<PartitionId, Offset> moving_starts_;
  std::set<PartitionId> dropping_;

  // Of a leader.
  std::optional<Term> led_term_;
  std::uint32_t ticks_as_leader_ = 0;
  std::map<NodeId, std::uint64_t> incarnations_;  ///< as the nodes have said in this term
  std::map<raft::ReplicaId, Offer> offers_;
  std::map<raft::ReplicaId, FollowerLag> lags_;
  std::uint64_t sent_for_copies_ = 0;
  bool is_steering_due_ = false;

  // Of a follower.
  std::unique_ptr<ShardCopy> copy_;
  raft::ReplicaId source_;
  std::int64_t heard_leader_at_ms_ = 0;
  std::uint32_t stalled_ticks_ = 0;
  bool is_copy_held_back_ = false;  ///< by the lane's disk or budget
};

}  // namespace braid::cluster
