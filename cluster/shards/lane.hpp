// Braid, Apache-2.0.
//
// The replicas of all shards of one loop. They share its journal's write and sync, a clock, a bound on their tails, a
// budget for their history, and one parcel a turn for each other node. Everything but `has`, `loop` and `post` is for
// that loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>

#include "cluster/shards/outbox.hpp"
#include "cluster/shards/patcher.hpp"
#include "cluster/shards/replica.hpp"
#include "cluster/shards/scrubber.hpp"
#include "runtime/loop.hpp"

namespace braid::cluster {

struct LaneOptions {
  std::function<void(NodeId, Parcel)> send;  ///< may drop it
  std::function<void(LaneStatus)> report;    ///< when it has changed
  /// Of a node that has been alone: residents are at work, and until its first order each shard is a quorum of one.
  bool serves = false;
  /// One for all lanes of a node: when what they have copied will be within its budget.
  std::shared_ptr<std::atomic<std::int64_t>> copies_paid_until_us =
      std::make_shared<std::atomic<std::int64_t>>(INT64_MIN);
  std::size_t history_bytes = 32 << 20;
  /// Not committed, or one batch; past it residents are refused. Sessions hold their clients back long before.
  std::size_t tail_bytes = 256 << 20;
  /// Past it, or a quarter of `tail_bytes`, a follower takes no entries until its disk has caught up.
  std::size_t unsynced_bytes = 64 << 20;
  std::function<std::size_t()> most_producers = [] { return SIZE_MAX; };  ///< of a partition
  std::function<DiskRoom()> room = [] { return DiskRoom::ample; };
  /// The tails of the shards that it leads have grown by so many bytes, or shrunk; in whole MiB.
  std::function<void(std::int64_t)> tails_changed = [](std::int64_t) {};
  /// A copy is made without these records: no voter can read them.
  std::function<void(const DamagedRange&)> lost = [](const DamagedRange&) {};
  std::int64_t scrub_interval_ms = 0;     ///< 0: never
  Scrubber::BytesPerSecond scrub_pace{};  ///< for all journals of the lane

  // For loans.

  /// Read index: answers later, with true when the lane has followed all loans that were made before the call.
  std::function<void(std::function<void(bool)>)> confirm{};
  std::function<bool(NodeId)> is_in_reach{};
  std::function<bool()> follows_catalog = [] { return true; };  ///< the node knows its leader
  /// See ShardReplica::tenure. Perhaps within a resident's call.
  std::function<void(ShardId)> tenure_changed = [](ShardId) {};
  /// A Call or a CallReply. They only travel with the replicas' messages.
  std::function<void(NodeId, const ShardMessage&)> hear_remote = [](NodeId, const ShardMessage&) {};
};

class Lane {
 public:
  /// What an entry of the journal has room for, with the most targets.
  static constexpr std::size_t max_batch_bytes = (512 << 20) - (16 << 10);
  struct Shard {
    ShardLog& log;
    bool is_whole;  ///< as its journal's RecoveryReport says
  };

  /// Of one shard at least. The loop does not turn for it any more when it is destroyed; the journals outlive it.
  Lane(Loop& loop, const std::vector<Shard>& shards, LaneOptions options);
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  Loop& loop() const { return loop_; }
  bool has(ShardId shard) const { return shard.value < by_shard_.size() && by_shard_[shard.value]; }
  bool is_replicated() const { return order_.has_value() || !options_.serves; }
  std::size_t memory_bytes() const { return tail_bytes + history_bytes_; }
  LaneFigures figures() const;
  /// A node that has another history of some shard than this one.
  std::optional<NodeId> contradicted_by() const;
  /// Grows when committed records are written once more, as another node has them.
  std::uint64_t copied_bytes() const { return copied_bytes_; }
  /// Whether fewer replicas are in sync than this, and than there are.
  bool lacks_in_sync(std::size_t least) const {
    if (!reported_ || !reported_->followers) return false;
    return reported_->followers->in_sync.size() < std::min(least, reported_->followers->voters.size());
  }
  bool are_most_keepers_short() const { return order_ && order_->rooms.are_most_keepers_short; }
  const ShardReplica& replica_of(ShardId shard) const { return *by_shard_[shard.value]; }
  /// It is Raft's leader of a shard, which may be assigned to another node already.
  bool leads_any() const;

  void follow(const LaneOrder& order);
  void follow(std::shared_ptr<const Loans> loans);
  /// Has the loop hear it, if anything in it is for this lane. It is lost if the loop has much to hear already.
  void post(NodeId from, const std::shared_ptr<const Parcel>& parcel, std::size_t bytes);
  /// Takes what is for its own shards.
  void hear(NodeId from, const Parcel& parcel);
  /// The services of this shard have to load again.
  void end_tenure(ShardId shard);
  /// As Journal::append_shared, but the batch is an entry in each of the shards. Answers keep the order of the calls.
  Errc append_shared(const SharedAppendRequest& request, AppendDone done);
  /// To that node's `hear_remote`; it may be lost.
  void send_remote(NodeId to, ShardMessage message);
  /// Likewise, but it waits up to 25 ms for another message to that node, which may overtake it.
  void send_remote_later(NodeId to, ShardMessage message);
  /// The disk takes writes, but is of little use. The node makes way if the other keepers can do without it.
  void distrust_disk(std::string why);
  /// Before the journals are closed.
  void stop();

  // For its replicas.

  const LaneOptions& options() const { return options_; }
  const LaneOrder& order() const { return *order_; }
  bool has_ending() const { return !ending_.empty(); }
  bool is_disk_behind() const { return unsynced_bytes_ > std::min(options_.unsynced_bytes, options_.tail_bytes / 4); }
  bool is_copy_budget_spent() const { return *options_.copies_paid_until_us > loop_.now_us(); }
  void count_copied(std::size_t bytes, bool is_from_budget = true);
  void look_for_more_damage() {
    for (const auto& scrubber : scrubbers_) scrubber->add_round();
  }
  Errc refusal_of(const Bytes& batch);
  void wake(ShardReplica& replica);
  /// An end of the turn.
  void schedule();
  Convoy& convoy_to(NodeId node) { return convoys_.try_emplace(node, *this, node).first->second; }
  bool is_any_about_to_join(NodeId node) const {
    return std::ranges::any_of(replicas_, [node](const auto& it) { return it->is_about_to_join(node); });
  }
  void send(NodeId to, ShardMessage message);
  /// At the end of the turn, or of a later one, in the order of the calls.
  void answer(AppendDone done, Errc error);
  void remember(ShardReplica& replica, RaftIndex index, std::size_t bytes);
  void write_began(std::size_t bytes);
  /// False if the lane has stopped, by this or before.
  bool write_ended(std::size_t bytes, Errc error);
  void term_ended(ShardId shard);
  /// The disk is bad, and another node's may be better.
  void make_way(std::string why);
  void offers_changed();
  /// A replica may have a step to take for its loan.
  void loans_changed();
  void status_changed();
  std::size_t tail_bytes = 0;
  std::uint64_t terms_won = 0;
  CopyPace copy_pace;
  Patcher patcher{*this};

 private:
  struct Remembered {
    ShardReplica* replica;
    RaftIndex index;
    std::size_t bytes;
    std::int64_t at_ms;
  };
  struct SharedAppend {
    std::size_t missing;
    Errc error;
    AppendDone done;
  };
  struct Deferred {
    std::vector<ShardMessage> messages;
    TimerId deadline;
  };
  struct Sharer {
    ShardReplica* replica;
    raft::Entry entry;
  };

  /// Finds out, and stops if a journal has.
  bool has_halted();
  void tick();
  void tick_after(std::int64_t delay_ms);
  /// Something happens that ticks may have to see through: the lane does not rest, or no longer.
  void stir();
  void watch_reads();
  void age_history();
  bool has_outdated_history() const { return !history_.empty() && history_.front().at_ms < outdated_before_ms_; }
  /// Returns its bytes.
  std::size_t forget_oldest();
  void end_turn();
  void end_turns_of_replicas();
  void send_outboxes();
  void tell_of_tails();
  void make_offers();
  void pass_on_loans();
  void pursue_loans();
  void read_suspects();
  void begin_scrubbing();
  void patch(const Journal& journal, const DamagedRange& range);
  void repair();
  void ask_to_leave();
  void report();
  void finish_shared(SharedAppend& append, Errc error);
  /// Behind its replicas' steps, and before they would write each their own.
  void write_shared_of(const Parcel& parcel);
  /// Before all else in it, on which they cannot depend.
  void take_joint_pieces(NodeId from, const Parcel& parcel);
  /// The entries of these that share a body, in the order in which the bodies were made.
  std::vector<std::vector<Sharer>> by_body(std::span<const ShardMessage* const> messages) const;
  /// Entries with one shared body.
  void write_once(std::span<const Sharer> sharers);
  /// The residents' time is over. The replicas go on, so that they can hand over what they have.
  void end(std::string why);
  void fail_disk(std::string why);

  Loop& loop_;
  const LaneOptions options_;
  std::vector<std::unique_ptr<ShardReplica>> replicas_;
  std::vector<ShardReplica*> by_shard_;
  std::vector<Journal*> journals_;  ///< not by their addresses: a seed has to replay
  std::vector<std::unique_ptr<Scrubber>> scrubbers_;
  std::optional<LaneOrder> order_;
  std::uint64_t all_generations_ = 0;  ///< its
  std::shared_ptr<const Loans> loans_ = std::make_shared<const Loans>();
  bool is_stopped_ = false, is_scheduled_ = false, has_disk_failed_ = false;
  bool are_offers_due_ = false, is_status_due_ = false, are_loans_due_ = false, is_confirming_ = false;
  bool is_clearing_ = false;  ///< its last copy has gone, and not yet all of their files
  std::string ending_;
  std::optional<LaneStatus> reported_;

  std::atomic<std::size_t> posted_bytes_ = 0;  ///< and not heard yet
  std::vector<ShardReplica*> awake_;
  std::map<NodeId, Outbox> outboxes_;  ///< Only those that have messages.
  std::map<NodeId, Deferred> deferred_;
  std::map<NodeId, Convoy> convoys_;
  Fifo<std::pair<AppendDone, Errc>> answers_;
  std::deque<SharedAppend> shared_;
  /// Behind the places of the bodies that a start has read.
  std::uint64_t next_body_number_ = std::uint64_t{1} << 63;
  std::deque<Remembered> history_;
  std::size_t history_bytes_ = 0;
  std::int64_t told_tail_bytes_ = 0;
  std::int64_t history_needed_at_ms_ = 0, outdated_before_ms_ = INT64_MIN;
  std::size_t unsynced_bytes_ = 0, unsynced_writes_ = 0;
  std::uint32_t ticks_without_sync_ = 0, ticks_at_read_ = 0, quiet_ticks_ = 0;
  std::uint64_t oldest_read_ = 0;
  std::size_t next_to_leave_ = 0;
  TimerId next_tick_;
  std::int64_t next_tick_at_ms_ = 0;
  std::uint64_t copied_bytes_ = 0;
};

}  // namespace braid::cluster
