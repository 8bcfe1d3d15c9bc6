// Braid, Apache-2.0.
//
// Raft's output done (cluster/raft/README.md lists what a host owes), and the way back from the journal to Raft.
#include "cluster/shards/replica.hpp"

#include "cluster/shards/lane.hpp"
#include "model/record_batch.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

/// The catalog says when a leader is gone, and within a second. These three to six, and up to two more of a lane that
/// rests, are for when it cannot.
constexpr raft::Limits shard_limits{
    .election_ticks = 12, .probe_ticks = 1, .window_bytes = 4 << 20, .tail_bytes = SIZE_MAX / 4};  // the lane's bound
constexpr std::uint32_t ballot_ticks = 4;
/// So long behind the catalog's word a borrower hurries. Later the loan may have ended without its hearing of it.
constexpr std::uint32_t fresh_loan_ticks = 8;
/// Entries whose room is not worth giving back.
constexpr std::size_t short_history = 64;
/// What an entry with next to no body of its own takes in the history, beyond what Raft counts.
constexpr std::size_t sharer_bytes = 128;

}  // namespace

ShardReplica::Written ShardReplica::Written::of(const ReplicatedEntry& entry, std::size_t bytes) {
  Written written{{entry.term, entry.index}, {}, Offset{-1}, bytes, entry.gaps};
  const auto* batch = std::get_if<ShardBatch>(&entry.content);
  if (!batch) return written;
  written.targets = batch->targets;
  if (const auto header = read_batch_header(batch->batch); header && header->is_control())
    written.behind_marker = Offset(batch->targets.front().base_offset.value + 1);
  return written;
}

ShardReplica::ShardReplica(Lane& lane, ShardLog& log, bool is_whole)
    : lane_(lane), log_(log), journal_(log.journal()), is_whole_(is_whole), has_tenure_(lane.options().serves) {}

raft::ReplicaId ShardReplica::id() const {
  return {lane_.order().own.node, mark_.incarnation};
}

void ShardReplica::send(raft::ReplicaId to, ShardMessage::Body body) {
  lane_.send(to.node, {shard(), mark_.incarnation, to.incarnation, std::move(body)});
}

// -- start ------------------------------------------------------------------------------------------------------------

void ShardReplica::follow_order() {
  if (mark_.incarnation == 0) start();
  if (lane_.order().founding_of(shard()).founds && raft_ && mark_.members.voters.empty())
    found(journal_.shard_position(shard()));
  is_steering_due_ = true;
  lane_.wake(*this);
}

void ShardReplica::start() {
  const LaneOrder& order = lane_.order();
  const auto [generation, founds] = order.founding_of(shard());
  const ShardPosition stored = journal_.shard_position(shard());
  auto tail = journal_.take_tail(shard());
  const auto mark = decode_mark(stored.mark);
  const bool is_own = mark && mark->generation == generation && mark->node_incarnation == order.own.incarnation;
  if (is_own) mark_ = *mark;
  if (is_own && recover(stored, tail)) return;
  if (is_own || (!is_whole_ && !founds))  // a journal that is not whole has no marks
    BRAID_LOG_LIMITED(
        error, "cluster", {{"shard", shard().value}},
        "the journal has lost entries of the shard: its replica here is replaced, and gets a snapshot transfer");
  if (!founds) return begin_empty({});
  mark_ = {generation, order.own.incarnation, lane_.loop().random() | 1};
  found(stored);
}

void ShardReplica::begin_empty(std::span<const LogCut> cuts) {
  mark_ = {lane_.order().founding_of(shard()).generation, lane_.order().own.incarnation, lane_.loop().random() | 1};
  save({}, {}, cuts, nullptr);
  begin_raft({});
}

bool ShardReplica::recover(const ShardPosition& stored, const std::vector<ReplicatedEntry>& tail) {
  const raft::Position applied{stored.committed_term, stored.committed};
  if (mark_.members.is_valid() != (applied.index.value > 0)) return false;
  if (tail.size() != stored.last.value - applied.index.value || (applied.index.value == 0 && !tail.empty()))
    return false;
  raft::StoredLog log{{applied}, {applied, mark_.members}};
  Fifo<Written> written;
  raft::Position last = applied;
  for (const ReplicatedEntry& each : tail) {
    auto entry = from_journal(each);
    if (!entry || each.index != raft::index_after(last.index) || each.term < last.term) return false;
    last = entry->position;
    written.push_back(Written::of(each, 0));
    log.tail.push_back(std::move(*entry));
  }
  if (last.term > mark_.vote.term) return false;
  tail_ = std::move(written);
  begin_raft(std::move(log));
  return true;
}

/// Residents may be at work: the replica leads before this returns, and what they have appended is its first state.
void ShardReplica::found(const ShardPosition& stored) {
  const raft::Position last{std::max({stored.term, mark_.vote.term, Term{1}}), std::max(stored.last, RaftIndex{1})};
  mark_.vote = {last.term, id()};
  mark_.members = {{id()}};
  mark_.is_copying = false;
  begin_raft(raft::StoredLog::founded_on({last, mark_.members}));
  save(last, last, {}, nullptr);
  raft_->lead_alone();
}

void ShardReplica::begin_raft(raft::StoredLog stored) {
  applied_ = stored.applied.last;
  history_.clear();
  when_written_.clear();
  raft_ = std::make_unique<raft::Replica>(id(), 0, mark_.vote, std::move(stored), shard_limits);
  if (!is_standing()) raft_->disk_refused();
}

bool ShardReplica::is_standing() const {
  return !mark_.is_copying && raft_->log().last() >= mark_.floor;
}

void ShardReplica::stop() {
  lose_term();
  raft_.reset();
  copy_.reset();
  led_term_.reset();
  offers_.clear();
  when_written_.clear();
}

// -- inputs -----------------------------------------------------------------------------------------------------------

void ShardReplica::hear(NodeId node, const ShardMessage& message) {
  if (!raft_) return;
  const raft::ReplicaId from{node, message.from};
  lane_.wake(*this);
  if (std::holds_alternative<LeaveWanted>(message.body)) {
    grant_leave(from);
  } else if (message.to != mark_.incarnation) {
    if (!std::holds_alternative<Here>(message.body)) send(from, Here{});
  } else if (const auto* frame = std::get_if<RaftFrame>(&message.body)) {
    step(from, *frame);
  } else if (const auto* offer = std::get_if<CopyOffer>(&message.body)) {
    hear_offer(from, *offer);
  } else if (const auto* piece = std::get_if<CopyPiece>(&message.body)) {
    if (!copy_ || copy_->is_joint() || from != source_ || piece->wanted != copy_->wanted()) return;
    stalled_ticks_ = 0;
    !lacks_room_for_copy() && copy_->take(*piece) ? go_on_copying() : end_copy(false);
  } else if (const auto* asked = std::get_if<PatchWanted>(&message.body)) {
    Patcher::answer(*this, from, asked->wanted);
  } else if (const auto* patch = std::get_if<Patch>(&message.body)) {
    lane_.patcher.hear(node, *patch);
  } else if (const auto* granted = std::get_if<LeaveGranted>(&message.body)) {
    leave(granted->as_of);
  } else if (raft_->leadership()) {
    hear_follower(from, message.body);
  }
}

void ShardReplica::step(raft::ReplicaId from, const RaftFrame& frame) {
  const auto* request = std::get_if<raft::VoteRequest>(&frame.payload);
  if (request && request->last < mark_.floor) return;
  if (const auto* append = std::get_if<raft::Append>(&frame.payload)) {
    if (mark_.is_copying || lane_.is_disk_behind()) return;
    if (!std::ranges::all_of(append->entries, [](const raft::Entry& entry) { return to_journal(entry).has_value(); })) {
      BRAID_LOG_LIMITED(error, "cluster", {{"node", from.node.value}}, "a shard's entry cannot be read");
      return;
    }
    if (declines_for_room(from, frame.term, *append)) return;
  }
  const bool was_of_older_term = raft_->term() < frame.term;
  if (raft_->step({from, id(), frame.term, frame.payload}) != raft::Receipt::taken)
    BRAID_LOG_LIMITED(error, "cluster", {{"node", from.node.value}, {"shard", shard().value}},
                      "a message contradicts the shard's log here");
  if (raft_->leader() == from) heard_leader_at_ms_ = lane_.loop().now_ms();
  look_for_forgotten(from, frame);
  if (const auto* confirmed = std::get_if<raft::LeaderConfirmed>(&frame.payload)) note_arrival(from, confirmed->round);
  // Who is to lead lacks entries, and only a leader can give them to it. If it lacks this one's promotion it asks for
  // no vote here, and only answers with its term, which it would have raised again before the next time-out.
  const bool may_lack_entries = request ? request->last < raft_->log().last() : was_of_older_term;
  // A borrower takes over on the catalog's word, which this node may not have heard.
  const bool is_to_lead = from.node == wanted_leader() || (request && request->ballot == raft::Ballot::transfer);
  // Where both have stood in one term, neither wins it.
  const bool awaits_votes = raft_->role() == raft::Role::candidate && ticks_as_candidate_ < ballot_ticks;
  if (may_lack_entries && is_to_lead && !raft_->leader() && !awaits_votes) raft_->campaign();
  is_steering_due_ |= raft_->leadership() && from.node == wanted_leader();
  if (raft_->leadership() && !raft_->log().members().learners.empty()) is_steering_due_ |= wanted_voters() > 1;
}

void ShardReplica::tick() {
  if (!raft_) return;
  raft_->tick(lane_.loop().random());
  // A follower has only counted. A leader that has just given up has no leader.
  if (raft_->leadership() || !raft_->leader()) lane_.wake(*this);
  ticks_as_candidate_ = raft_->role() == raft::Role::candidate ? ticks_as_candidate_ + 1 : 0;
  ticks_as_leader_ = leads() ? ticks_as_leader_ + 1 : 0;
  ++ticks_of_loan_;
  const bool hurries = is_wanted() && ticks_of_loan_ < fresh_loan_ticks;
  if (hurries && !raft_->leader() && ticks_as_candidate_ % ballot_ticks == 0) raft_->campaign();
  if (raft_->leadership()) {
    count_silence();
    count_lags();
  }
  if (mark_.is_copying) tick_copying();
}

bool ShardReplica::is_in_touch() const {
  if (!has_copy() && !is_kept_here()) return true;
  if (!raft_ || !raft_->leader() || lacks_copy()) return false;
  if (!raft_->leadership()) return lane_.loop().now_ms() - heard_leader_at_ms_ < rest_tick_ms * 5 / 4;
  return std::ranges::all_of(raft_->leadership()->followers(),
                             [](const auto& follower) { return follower.second.is_alive({.election_ticks = 1}); });
}

// -- outputs ----------------------------------------------------------------------------------------------------------

void ShardReplica::end_turn() {
  if (!has_tenure_ && raft_)
    if (const auto cuts = log_.give_up_records_in_memory(); !cuts.empty())
      save(last_written(), applied_, cuts, nullptr);
  while (raft_) {
    if (is_standing()) raft_->disk_recovered();
    if (raft_->leadership()) lead();
    raft::Output output = raft_->take_output();
    if (output.term_ended) {
      incarnations_.clear();
      lags_.clear();
      offers_.clear();
      led_term_.reset();
      lane_.term_ended(shard());
    }
    if (output.vote) {
      mark_.vote = *output.vote;
      save(last_written(), applied_, {}, [this, vote = *output.vote] { raft_->vote_synced(vote); });
    }
    if (output.write) {
      write_entries(output.write->entries);
      when_written([this, number = output.write->number] { raft_->log_synced(number); });
    }
    for (raft::Message& message : output.messages) {
      if (!message.is_a<raft::Snapshot>())
        send(message.to, RaftFrame{message.term, std::move(message.payload)});
      else if (offers_.try_emplace(message.to).second)
        lane_.offers_changed();
    }
    for (const raft::LoadRequest& request : output.loads) load(request, [](const raft::SharedBody&) { return false; });
    if (!output.committed.empty()) apply(output.committed);
    if (output.term_began) {
      led_term_ = output.term_began;
      is_steering_due_ = true;
      ticks_as_leader_ = 0;
      ++lane_.terms_won;
      lane_.loans_changed();
      lane_.status_changed();
    }
    if (output.loads.empty() && !(is_steering_due_ && raft_->leadership())) return;
  }
}

/// Those that are not there yet, in the place of others at their indexes.
void ShardReplica::write_entries(const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    const RaftIndex index = entry.position.index;
    if (const std::uint64_t before = index.value - applied_.index.value - 1; before < tail_.size()) {
      if (tail_[before].position == entry.position) continue;
      const std::vector<LogCut> cuts = take_back(raft::index_before(index));
      save(last_written(), applied_, cuts, nullptr);
    }
    ReplicatedEntry stored = *to_journal(entry);
    AppendDone done = begin_write(entry, stored, entry.size_bytes());
    if (auto* batch = std::get_if<ShardBatch>(&stored.content))
      write_batch(entry.position, std::move(*batch), std::move(done));
    else
      journal_.append_entry(shard(), stored, std::move(done));
  }
}

bool ShardReplica::write_up_to(raft::Position position) {
  if (!raft_ || mark_.vote.term != raft_->term() || position.index <= last_written().index) return false;
  const raft::Log& log = raft_->log();
  if (!log.contains(position) || !log.contains(last_written())) return false;
  for (auto next = raft::index_after(last_written().index); next < position.index; next = raft::index_after(next))
    write_entries(log.tail_from(next, 0));
  return true;
}

AppendDone ShardReplica::begin_write(const raft::Entry& entry, const ReplicatedEntry& stored, std::size_t disk_bytes) {
  const std::size_t bytes = entry.share_bytes();
  tail_.push_back(Written::of(stored, bytes));
  tail_bytes_ += bytes;
  lane_.tail_bytes += bytes;
  for (const auto& [partition, base_offset] : tail_.back().targets)
    if (const Offset end = journal_.state(partition).disk_end; end < base_offset)
      tail_.back().gaps.push_back({partition, end});
  if (const auto* batch = std::get_if<ShardBatch>(&stored.content)) drop_starts_past(*batch);
  return count_write(disk_bytes);
}

void ShardReplica::uncount(const Written& gone) {
  tail_bytes_ -= gone.bytes;
  lane_.tail_bytes -= gone.bytes;
}

/// What this node had in memory only, when it led, has moved a start where the others have none.
void ShardReplica::drop_starts_past(const ShardBatch& batch) {
  for (const auto& [partition, base_offset] : batch.targets)
    if (base_offset < journal_.state(partition).log_start) journal_.drop(partition, nullptr);
}

void ShardReplica::write_batch(raft::Position position, ShardBatch batch, AppendDone done) {
  const Timestamp now = lane_.loop().wall_clock();
  if (batch.arrived.value < 0) batch.arrived = now;
  const ShardBatch::Target first = batch.targets.front();
  const Bytes bytes = batch.batch;
  journal_.append_entry(shard(), {position.term, position.index, std::move(batch)}, std::move(done));
  // Where residents are, it is the partition that does this.
  const auto header = read_batch_header(bytes);
  if (serves() || !header || !header->has_producer()) return;
  ProducerStates& producers = journal_.producers(first.partition);
  producers.appended(*header, bytes, first.base_offset, now);
  producers.keep_at_most(lane_.options().most_producers());
  if (position.index.value == 0) producers.transactions().settle(journal_.state(first.partition).end);
}

void ShardReplica::save(raft::Position last, raft::Position applied, std::span<const LogCut> cuts,
                        std::function<void()> synced) {
  journal_.write_position(
      {shard(), last.term, RaftIndex{1}, applied.index, last.index, applied.term, encode_mark(mark_)}, cuts,
      count_write(0));
  if (synced) when_written(std::move(synced));
}

AppendDone ShardReplica::count_write(std::size_t bytes) {
  ++writes_begun_;
  lane_.write_began(bytes);
  return [this, bytes](Errc error) {
    if (!lane_.write_ended(bytes, error)) return;
    ++writes_ended_;
    while (!when_written_.empty() && when_written_.front().first <= writes_ended_) {
      when_written_.pop_front().second();
      lane_.wake(*this);
    }
  };
}

void ShardReplica::when_written(std::function<void()> synced) {
  if (writes_ended_ < writes_begun_) return when_written_.push_back({writes_begun_, std::move(synced)});
  synced();
  lane_.wake(*this);
}

std::vector<LogCut> ShardReplica::take_back(RaftIndex kept) {
  std::map<PartitionId, Offset> ends;
  while (!tail_.empty() && tail_.back().position.index > kept) {
    const Written gone = tail_.pop_back();
    uncount(gone);
    for (const auto& [partition, base_offset] : gone.targets) ends[partition] = base_offset;
    // Offsets before it that were in memory go with it: a journal cannot tell their gap from one of compaction.
    for (const auto& [partition, end] : gone.gaps)
      ends[partition] = std::min(ends[partition], std::max(end, journal_.state(partition).log_start));
  }
  std::vector<LogCut> cuts;
  for (const auto& [partition, end] : ends)
    if (journal_.knows(partition)) cuts.push_back(cut_at(partition, end));
  return cuts;
}

LogCut ShardReplica::cut_at(PartitionId partition, Offset end) const {
  return {partition, end < journal_.state(partition).log_start ? Offset{-1} : end};
}

/// After a start some are applied once more, since a commit gets to the disk late. That changes nothing.
void ShardReplica::apply(const std::vector<raft::Entry>& entries) {
  bool has_new_members = false;
  for (const raft::Entry& entry : entries) {
    const Written written = tail_.pop_front();
    assert(written.position == entry.position);
    uncount(written);
    if (entry.members) {
      mark_.members = *entry.members;
      has_new_members = is_steering_due_ = true;
    } else if (written.behind_marker.value >= 0 && !serves()) {
      if (auto* transactions = journal_.transactions(written.targets.front().partition))
        transactions->settle(written.behind_marker);
    } else if (written.targets.empty() && !entry.body.empty()) {
      const ShardChange change = *decode_change(entry.body);
      if (const auto* dropped = std::get_if<DropLog>(&change))
        drop_for_good(dropped->partition);
      else
        for (const LogStart& start : std::get<std::vector<LogStart>>(change))
          if (journal_.knows(start.partition)) journal_.advance_start(shard(), start);
      forget_applied(change);
    }
    history_.push_back(entry);
    lane_.remember(*this, entry.position.index, entry.share_bytes() + (entry.shared ? sharer_bytes : 0));
  }
  applied_ = entries.back().position;
  journal_.note_commit(shard(), applied_.term, applied_.index, has_new_members ? encode_mark(mark_) : Bytes());
  if (has_new_members) lane_.status_changed();
  while (!answers_.empty() && answers_.front().index <= applied_.index)
    lane_.answer(answers_.pop_front().done, Errc::none);
  if (!has_tenure_ && answers_.empty() && leads()) is_steering_due_ = true;  // it may have waited with handing over
}

void ShardReplica::drop_for_good(PartitionId partition) {
  if (const QueueId queue = queue_of(partition); is_queue_partition(partition))
    journal_.advance_start(shard(), {spent_numbers_partition(shard(), is_session_queue(queue)),
                                     Offset(static_cast<std::int64_t>(session_queue_number(queue) + 1))});
  journal_.drop(partition, nullptr);
}

void ShardReplica::forget_through(RaftIndex index) {
  if (history_.empty() || history_.front().position.index > index) return;
  longest_history_ = std::max(longest_history_, history_.size());
  while (!history_.empty() && history_.front().position.index <= index) history_.pop_front();
  // Else each shard that is never quite idle would keep the room for all the history of its lane, once it has had that.
  if (longest_history_ > short_history && history_.size() < longest_history_ / 4) {
    longest_history_ = history_.size();
    for (raft::Entry& kept : std::exchange(history_, {})) history_.push_back(std::move(kept));
  }
  if (raft_) raft_->forget_through(std::min(index, applied_.index));
}

void ShardReplica::shrink_if_idle() {
  if (!history_.empty() || !tail_.empty()) return;
  history_ = {};
  tail_ = {};
  if (when_written_.empty()) when_written_ = {};
  if (answers_.empty()) answers_ = {};
  if (raft_) raft_->shrink();
}

}  // namespace braid::cluster
