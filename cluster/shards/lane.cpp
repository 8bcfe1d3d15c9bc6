// Braid, Apache-2.0.
#include "cluster/shards/lane.hpp"

#include "model/portion.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"

namespace braid::cluster {
namespace {

ShardMessage with_own_entries(ShardMessage message) {
  for (raft::Entry& entry : std::get<raft::Append>(std::get<RaftFrame>(message.body).payload).entries)
    entry.body = entry.body.compact();
  return message;
}

constexpr std::int64_t lane_tick_ms = 250, most_deferred_ms = 25;
/// A lane that has sent nothing but heartbeats for so long, and missed none, rests: its ticks are `rest_tick_ms` apart.
constexpr std::uint32_t ticks_until_rest = 8;
/// Without a sync. Where all disks are as slow, or nobody waits for this one, nothing is won by giving up soon.
constexpr std::uint32_t outrun_journal_ticks = 5, hung_journal_ticks = 40;
/// For one read. A disk that is busy writing back may keep it for a second or two.
constexpr std::uint32_t hung_read_ticks = 16;
/// At a tick. To clear a shard takes a look at all of its partitions, as an offer does.
constexpr std::size_t most_leaving = 16;
/// History is for followers that are behind. When none has been for so long, what is as old goes.
constexpr std::int64_t history_ms = 60'000;
constexpr std::size_t most_posted_bytes = 64 << 20;
constexpr std::size_t answers_at_once = 2000, forgotten_at_once = 2000;

bool is_heartbeat(const ShardMessage& message) {
  const auto* frame = std::get_if<RaftFrame>(&message.body);
  return frame && (std::holds_alternative<raft::Heartbeat>(frame->payload) ||
                   std::holds_alternative<raft::HeartbeatReply>(frame->payload));
}

}  // namespace

Lane::Lane(Loop& loop, const std::vector<Shard>& shards, LaneOptions options)
    : loop_(loop), options_(std::move(options)) {
  assert(!shards.empty());
  for (const auto& [log, is_whole] : shards) {
    ShardReplica& replica = *replicas_.emplace_back(std::make_unique<ShardReplica>(*this, log, is_whole));
    by_shard_.resize(std::max<std::size_t>(by_shard_.size(), log.shard().value + 1));
    by_shard_[log.shard().value] = &replica;
    if (std::ranges::count(journals_, &log.journal()) == 0) journals_.push_back(&log.journal());
    if (!options_.serves) log.replicate(replica);
  }
  for (const Journal* journal : journals_)
    for (const PartitionId partition : journal->partitions())
      if (const ShardId shard = journal->state(partition).shard; has(shard)) by_shard_[shard.value]->note_found_log();
  for (const Journal* journal : journals_)
    for (const DamagedRange& range : journal->damaged_ranges(SIZE_MAX)) patcher.rule_out(range);
}

// -- from outside -----------------------------------------------------------------------------------------------------

void Lane::follow(const LaneOrder& order) {
  if (is_stopped_) return;
  if (order_ && (order.all_generations() != all_generations_ || order.own != order_->own)) {
    end("the shards are being recreated");
    return stop();
  }
  const bool is_first = !order_;
  order_ = order;
  all_generations_ = order.all_generations();
  stir();
  if (has_halted()) return;
  if (is_first) pass_on_loans();
  for (const auto& replica : replicas_) {
    if (is_first) replica->log().replicate(*replica);
    replica->follow_order();
  }
  loans_changed();
  status_changed();
  if (!is_first) return;
  tick_after(lane_tick_ms);
  read_suspects();
  if (options_.scrub_interval_ms > 0) begin_scrubbing();
}

void Lane::follow(std::shared_ptr<const Loans> loans) {
  loans_ = std::move(loans);
  stir();
  if (order_ && !is_stopped_) pass_on_loans();
}

void Lane::pass_on_loans() {
  const Loans none;
  // Those of a node that has been alone have no generation.
  const Loans& loans = loans_->generation == order_->generation || loans_->others.has_leader() ? *loans_ : none;
  for (const auto& replica : replicas_) replica->follow_loans(loans);
}

/// One question to the catalog for all replicas that have one.
void Lane::pursue_loans() {
  if (is_confirming_ || is_stopped_) return;
  are_loans_due_ = false;
  std::vector<std::pair<ShardReplica*, ShardReplica::Pursuit>> asking;
  for (const auto& replica : replicas_)
    if (const auto pursuit = replica->pursuit()) asking.emplace_back(replica.get(), *pursuit);
  if (asking.empty()) return;
  is_confirming_ = true;
  stir();
  options_.confirm([this, asking = std::move(asking)](bool is_confirmed) {
    is_confirming_ = false;
    if (!is_confirmed || is_stopped_) return;  // the next tick asks again
    for (const auto& [replica, pursuit] : asking)
      if (replica->pursuit() == pursuit) replica->pursue();
    if (are_loans_due_) schedule();
  });
}

bool Lane::leads_any() const {
  return std::ranges::any_of(replicas_, &ShardReplica::leads);
}

void Lane::read_suspects() {
  std::vector<DamagedRange> all = order_->unpatched;
  for (const DamagedRange& range : order_->suspects) {
    if (std::ranges::count(order_->unpatched, range) > 0) continue;
    patcher.rule_out(range);
    all.push_back(range);
  }
  for (Journal* journal : journals_)
    for (const auto& [partition, first, last] : all)
      if (journal->knows(partition))
        journal->read({partition, std::max(first, journal->state(partition).log_start), Offset(last.value + 1), 1},
                      [](const ReadResult&) {});
}

void Lane::begin_scrubbing() {
  const auto pace = [this] { return is_stopped_ || has_ending() ? 0 : options_.scrub_pace() / journals_.size(); };
  for (Journal* journal : journals_)
    scrubbers_.push_back(std::make_unique<Scrubber>(loop_, *journal, order_->own.node, options_.scrub_interval_ms, pace,
                                                    std::bind_front(&Lane::patch, this, std::cref(*journal))));
}

void Lane::post(NodeId from, const std::shared_ptr<const Parcel>& parcel, std::size_t bytes) {
  const auto is_own = [this](const ShardMessage& it) { return has(it.shard); };
  // The member keeps the connections well, so nothing else holds back what is sent to a loop that stands still.
  if (std::ranges::none_of(parcel->messages, is_own) || posted_bytes_ > most_posted_bytes) return;
  posted_bytes_ += bytes;
  loop_.post([=, this] {
    posted_bytes_ -= bytes;
    hear(from, *parcel);
  });
}

void Lane::hear(NodeId from, const Parcel& parcel) {
  if (!order_ || parcel.generation != all_generations_) return;
  take_joint_pieces(from, parcel);
  // Entries are counted by their sizes, and keep what they came in. That may be mostly for other lanes, or of a copy.
  std::size_t own_bytes = 0, pinned_bytes = 0;
  for (const ShardMessage& message : parcel.messages)
    if (has(message.shard))
      for (const raft::Entry& entry : message.entries()) {
        own_bytes += entry.own_bytes();
        pinned_bytes = std::max(pinned_bytes, entry.body.pinned());
      }
  const bool is_wasteful = pinned_bytes > 2 * own_bytes;
  for (const ShardMessage& message : parcel.messages) {
    if (!has(message.shard) || std::holds_alternative<JointPiece>(message.body)) continue;
    ShardReplica& replica = *by_shard_[message.shard.value];
    if (message.call_body())
      options_.hear_remote(from, message);
    else if (is_wasteful && !message.entries().empty())
      replica.hear(from, with_own_entries(message));
    else
      replica.hear(from, message);
  }
  write_shared_of(parcel);
}

Errc Lane::refusal_of(const Bytes& batch) {
  // A write of the journal's own may have failed since the last tick. Its logs' ends would give offsets out twice.
  if (has_halted()) return Errc::not_leader;
  if (batch.empty() || batch.size() > max_batch_bytes) return Errc::batch_too_large;
  return tail_bytes > 0 && tail_bytes + batch.size() > options_.tail_bytes ? Errc::overloaded : Errc::none;
}

void Lane::send_remote(NodeId to, ShardMessage message) {
  if (!order_) return;
  outboxes_[to].add(std::move(message));
  schedule();
}

void Lane::send_remote_later(NodeId to, ShardMessage message) {
  if (!order_) return;
  Deferred& deferred = deferred_[to];
  deferred.messages.push_back(std::move(message));
  if (deferred.messages.size() > 1) return;
  deferred.deadline = loop_.after(most_deferred_ms, [this, to] {
    outboxes_.try_emplace(to);
    schedule();
  });
}

void Lane::stop() {
  is_stopped_ = true;
  if (!is_replicated()) return;
  for (const auto& replica : replicas_) replica->stop();
  patcher.stop();
}

void Lane::end(std::string why) {
  if (ending_.empty()) ending_ = std::move(why);
  for (const auto& replica : replicas_) replica->lose_term();
  patcher.stop();  // the next lanes go on with it
  report();        // before any resident finds out
}

void Lane::end_tenure(ShardId shard) {
  ShardReplica& replica = *by_shard_[shard.value];
  if (is_stopped_ || !replica.serves()) return;
  replica.lose_term();
  loans_changed();
}

void Lane::make_way(std::string why) {
  has_disk_failed_ = true;
  end(std::move(why));
}

void Lane::distrust_disk(std::string why) {
  if (order_ && !is_stopped_ && !has_ending() && order_->rooms.can_do_without(order_->own.node, order_->rooms.keepers))
    make_way(std::move(why));
}

void Lane::fail_disk(std::string why) {
  make_way(std::move(why));
  stop();
}

// -- for the replicas -------------------------------------------------------------------------------------------------

void Lane::wake(ShardReplica& replica) {
  if (!std::exchange(replica.is_awake, true)) awake_.push_back(&replica);
  schedule();
}

void Lane::send(NodeId to, ShardMessage message) {
  if (!is_heartbeat(message)) stir();
  outboxes_[to].add(std::move(message));
  schedule();
}

void Lane::answer(AppendDone done, Errc error) {
  if (done) answers_.push_back({std::move(done), error});
  schedule();
}

void Lane::remember(ShardReplica& replica, RaftIndex index, std::size_t bytes) {
  history_.push_back({&replica, index, bytes, loop_.now_ms()});
  history_bytes_ += bytes;
}

void Lane::write_began(std::size_t bytes) {
  unsynced_bytes_ += bytes;
  ++unsynced_writes_;
  stir();
}

bool Lane::write_ended(std::size_t bytes, Errc error) {
  unsynced_bytes_ -= bytes;
  --unsynced_writes_;
  ticks_without_sync_ = 0;
  if (error != Errc::none && !is_stopped_) fail_disk("the disk has refused a write of the journal");
  return !is_stopped_;
}

void Lane::term_ended(ShardId shard) {
  by_shard_[shard.value]->lose_term();
  offers_changed();
  status_changed();
}

void Lane::offers_changed() {
  are_offers_due_ = true;
  schedule();
}

void Lane::loans_changed() {
  are_loans_due_ = true;
  schedule();
}

void Lane::status_changed() {
  is_status_due_ = true;
  schedule();
}

// -- turns ------------------------------------------------------------------------------------------------------------

bool Lane::has_halted() {
  if (std::ranges::none_of(journals_, &Journal::is_halted)) return false;
  fail_disk("the disk has refused a write of the journal");
  return true;
}

void Lane::tick() {
  if (is_stopped_ || has_halted()) return;
  if (unsynced_writes_ > 0 && ++ticks_without_sync_ >= hung_journal_ticks)
    return fail_disk("the disk has not answered for ten seconds");
  if (ticks_without_sync_ >= outrun_journal_ticks && std::ranges::any_of(replicas_, &ShardReplica::is_outrun))
    make_way("the disk has not answered for a second, and those of other nodes have");
  watch_reads();
  const bool is_quiet =
      unsynced_writes_ == 0 && oldest_read_ == 0 && std::ranges::all_of(replicas_, &ShardReplica::is_in_touch);
  quiet_ticks_ = is_quiet ? std::min(quiet_ticks_ + 1, ticks_until_rest) : 0;
  tick_after(quiet_ticks_ == ticks_until_rest ? rest_tick_ms : lane_tick_ms);
  for (const auto& replica : replicas_) replica->tick();
  for (auto& [node, convoy] : convoys_) convoy.tick();
  age_history();
  repair();
  ask_to_leave();
  for (Journal* journal : journals_)
    if (is_clearing_) journal->reclaim(1);  // with no byte at all the rewriter would hold on to its file
  loans_changed();
  status_changed();
}

/// A mere follower goes on: nobody waits for its reads.
void Lane::watch_reads() {
  const std::uint64_t before = std::exchange(oldest_read_, loop_.disk().oldest_read());
  ticks_at_read_ = before != 0 && before == oldest_read_ ? ticks_at_read_ + 1 : 0;
  if (ticks_at_read_ >= hung_read_ticks && std::ranges::any_of(replicas_, &ShardReplica::leads))
    distrust_disk("the disk has not answered a read for four seconds");
}

void Lane::tick_after(std::int64_t delay_ms) {
  next_tick_at_ms_ = loop_.now_ms() + delay_ms;
  next_tick_ = loop_.after(delay_ms, [this] { tick(); });
}

void Lane::stir() {
  if (std::exchange(quiet_ticks_, 0) < ticks_until_rest || is_stopped_) return;
  if (next_tick_at_ms_ <= loop_.now_ms() + lane_tick_ms) return;
  loop_.cancel(next_tick_);
  tick_after(lane_tick_ms);
}

void Lane::age_history() {
  if (history_.empty()) return;
  const std::int64_t now_ms = loop_.now_ms();
  if (std::ranges::any_of(replicas_, &ShardReplica::needs_history)) history_needed_at_ms_ = now_ms;
  if (history_needed_at_ms_ < now_ms - history_ms) outdated_before_ms_ = now_ms - history_ms;
}

std::size_t Lane::forget_oldest() {
  const Remembered oldest = history_.front();
  history_.pop_front();
  history_bytes_ -= oldest.bytes;
  oldest.replica->forget_through(oldest.index);
  return oldest.bytes;
}

void Lane::count_copied(std::size_t bytes, bool is_from_budget) {
  copied_bytes_ += bytes;
  if (!is_from_budget) return;
  // Copies go on at ticks, so the time since the last one counts; more is not saved up.
  const std::int64_t earliest_us = loop_.now_us() - 1000 * lane_tick_ms;
  const auto cost_us = static_cast<std::int64_t>(1'000'000 * bytes / order_->copy_bytes_per_second);
  auto& paid_us = *options_.copies_paid_until_us;
  for (auto before = paid_us.load(); !paid_us.compare_exchange_weak(before, std::max(before, earliest_us) + cost_us);) {
  }
}

void Lane::patch(const Journal& journal, const DamagedRange& range) {
  const ShardId shard = journal.state(range.partition).shard;
  if (journal.knows(range.partition) && has(shard)) patcher.patch(*by_shard_[shard.value], range);
}

void Lane::repair() {
  for (const Journal* journal : journals_) {
    std::map<ShardId, std::vector<DamagedRange>> damaged;
    for (const DamagedRange& range : journal->damaged_ranges()) {
      if (patcher.is_beyond_patching(range)) damaged[journal->state(range.partition).shard].push_back(range);
      patch(*journal, range);
    }
    for (const auto& [shard, ranges] : damaged)
      if (has(shard)) by_shard_[shard.value]->repair(ranges);
  }
  patcher.tick();
}

void Lane::ask_to_leave() {
  for (std::size_t seen = 0, asking = 0; seen < replicas_.size() && asking < most_leaving; ++seen)
    asking += replicas_[next_to_leave_++ % replicas_.size()]->ask_to_leave();
}

void Lane::schedule() {
  if (!std::exchange(is_scheduled_, true)) loop_.at_turn_end([this] { end_turn(); });
}

void Lane::end_turns_of_replicas() {
  while (!awake_.empty())
    for (ShardReplica* replica : std::exchange(awake_, {})) {
      replica->is_awake = false;
      replica->end_turn();
    }
}

void Lane::end_turn() {
  end_turns_of_replicas();
  if (!is_stopped_)
    for (auto& [node, convoy] : convoys_) convoy.end_turn();
  end_turns_of_replicas();
  tell_of_tails();
  while (history_bytes_ > portion(options_.history_bytes, 16384)) forget_oldest();
  for (std::size_t left = portion(forgotten_at_once); left > 0 && has_outdated_history(); --left) {
    ShardReplica& replica = *history_.front().replica;
    return_freed_memory(forget_oldest());
    replica.shrink_if_idle();
  }
  if (std::exchange(are_offers_due_, false)) make_offers();
  if (are_loans_due_) pursue_loans();
  send_outboxes();
  if (std::exchange(is_status_due_, false)) report();
  for (std::size_t left = std::min(answers_.size(), portion(answers_at_once)); left > 0; --left) {
    const auto [done, error] = answers_.pop_front();
    done(error);
  }
  send_outboxes();
  is_scheduled_ = false;
  if (!awake_.empty() || is_status_due_ || are_offers_due_ || !answers_.empty() || has_outdated_history())
    post_ahead(loop_, [this] { schedule(); });
}

void Lane::send_outboxes() {
  for (auto& [node, outbox] : std::exchange(outboxes_, {})) {
    if (auto deferred = deferred_.extract(node)) {
      loop_.cancel(deferred.mapped().deadline);
      for (ShardMessage& message : deferred.mapped().messages) outbox.add(std::move(message));
    }
    outbox.empty_into([this, to = node](auto messages) { options_.send(to, {all_generations_, std::move(messages)}); });
  }
}

/// Not those of shards that have lost their leader: they may stay for long, and would hold up all others.
void Lane::tell_of_tails() {
  constexpr std::size_t unit = 1 << 20;
  std::size_t bytes = 0;
  if (tail_bytes >= unit)
    for (const auto& replica : replicas_) bytes += replica->led_tail_bytes();
  if (const auto whole = static_cast<std::int64_t>(bytes - bytes % unit); whole != told_tail_bytes_)
    options_.tails_changed(whole - std::exchange(told_tail_bytes_, whole));
}

void Lane::make_offers() {
  std::multiset<NodeId> open;
  std::size_t made = 0;
  for (const auto& replica : replicas_) replica->add_open_offers_to(open);
  // The copy for a replica that moves may take hours, and must not delay the repair of a voter.
  for (const bool also_for_moves : {false, true})
    for (const auto& replica : replicas_)
      while (replica->make_offer(also_for_moves, open))
        if (++made == ShardReplica::most_open_offers) return loop_.post([this] { offers_changed(); });
}

}  // namespace braid::cluster
