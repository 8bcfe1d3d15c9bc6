// Braid, Apache-2.0.
//
// What a leader does beside appending: it brings the members to what the catalog wants, gives copies to those who need
// one, and makes way for the node that is to lead.
#include "cluster/nodes/steering.hpp"
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

/// A second, and two.
constexpr raft::Limits answers_soon{.election_ticks = 4}, answers_at_all{.election_ticks = 8};
constexpr std::uint32_t offer_ticks = 8;
/// Behind a loan's move a follower that has not answered yet is not taken to be behind.
constexpr std::uint32_t first_ticks = 4;
/// In a row, of one place. A follower asks twice a second, and a disk may only be busy.
constexpr std::uint32_t reads_before_loss = 10;

}  // namespace

void ShardReplica::lead() {
  if (!std::exchange(is_steering_due_, false) || !leads()) return;
  await_second();
  if (!keepers().empty() && !are_members_as_wanted()) steer_members();
  // What it has taken is answered first, so that a move leaves no outcome unknown.
  if (is_wanted() || !answers_.empty()) return;
  // Its loans may be old, and the former borrower would hand it back. The present one takes it.
  if (!lane_.options().follows_catalog()) return;
  bool is_cut_off = false;
  for (const auto& [follower, progress] : raft_->leadership()->followers()) {
    if (follower.node != wanted_leader()) continue;
    // A new leader takes all for alive, and a transfer to one that is not would hold up the next for three seconds.
    if (progress.is_alive(answers_soon) && progress.match() == raft_->log().last().index &&
        !offers_.contains(follower) && may_lead(follower))
      return void(raft_->transfer_leadership(follower));
    is_cut_off = !progress.is_alive(answers_at_all);
  }
  // A third that reaches both would stand by this leader for ever.
  if (is_cut_off) raft_->resign();
}

std::optional<raft::ReplicaId> ShardReplica::find_second() const {
  const raft::Membership& members = raft_->log().members();
  if (set_ || keepers().size() != 2 || members.voters.size() != 1) return std::nullopt;
  const auto second =
      std::ranges::find_if(members.learners, [this](raft::ReplicaId it) { return keepers().contains(it.node); });
  return second == members.learners.end() ? std::nullopt : std::optional(*second);
}

/// The wait begins before the catalog counts the second as in sync, and ends only after it has ceased to.
void ShardReplica::await_second() {
  const auto second = find_second();
  raft_->await_learner(second && (lane_.order().is_second_in_sync || has_caught_up(*second)) ? second : std::nullopt);
}

/// As nearly always; to find out that no step leads anywhere was most of what an idle shard cost.
bool ShardReplica::are_members_as_wanted() const {
  const raft::Membership& members = raft_->log().members();
  const auto is_wanted = [&](raft::ReplicaId member) {
    const auto said = incarnations_.find(member.node);
    return keepers().contains(member.node) && (said == incarnations_.end() || said->second == member.incarnation);
  };
  return members.voters.size() + members.learners.size() == keepers().size() &&
         members.voters.size() >= wanted_voters() && std::ranges::all_of(members.voters, is_wanted) &&
         std::ranges::all_of(members.learners, is_wanted);
}

void ShardReplica::steer_members() {
  const raft::Membership& members = raft_->log().members();
  std::map<NodeId, std::uint64_t> known = incarnations_;
  for (const auto member : members.everybody()) known.try_emplace(member.node, member.incarnation);
  Roster wanted;
  for (const NodeId node : keepers()) {
    if (known.contains(node))
      wanted.rows.push_back({{{node, known.at(node)}, {}, {}, {.is_meta = true}}});
    else
      send({node, 0}, RaftFrame{raft_->term(), raft::Heartbeat{}});  // for nobody, so it says who is there
  }
  const auto is_alive = [&](raft::ReplicaId member) {
    return member == id() || (known.at(member.node) == member.incarnation &&
                              raft_->leadership()->followers().at(member).is_alive(answers_soon));
  };
  const std::size_t voters = wanted_voters();
  // A new leader takes all for alive. A fourth voter beside one that is in fact gone would leave none to spare.
  const raft::Leadership& leadership = *raft_->leadership();
  const bool doubts_voter = std::ranges::any_of(members.voters, [&](raft::ReplicaId voter) {
    return voter != id() && !wanted.is_enrolled(voter) && is_alive(voter) &&
           leadership.followers().at(voter).match() < leadership.first_index();
  });
  // The next borrower of a shard apart is chosen among the voters that the catalog knows, so that has to hear first.
  const bool is_catalog_behind = set_ && std::ranges::any_of(members.voters, [this](raft::ReplicaId voter) {
                                   return !set_->found.voters.contains(voter.node);
                                 });
  // Unless it is gone for good, a voter stays until its successor votes: else two could be left that both count, and
  // one lost disk would stop the shard for ever.
  const auto is_still_needed = [&](raft::ReplicaId member) {
    const bool may_return = lane_.order().enrolled.contains(member.node) && known.at(member.node) == member.incarnation;
    return members.is_voter(member) && (members.voters.size() <= voters || is_catalog_behind) &&
           (may_return || is_alive(member));
  };
  for (const MemberStep& step : steps_towards(wanted, voters, members, is_alive)) {
    const bool is_premature = step.change == raft::MemberChange::promote ? doubts_voter : is_still_needed(step.replica);
    if (step.replica != id() && !is_premature && raft_->change_members(step.change, step.replica)) return;
  }
}

void ShardReplica::hear_follower(raft::ReplicaId from, const ShardMessage::Body& body) {
  if (std::holds_alternative<Here>(body)) {
    is_steering_due_ |= std::exchange(incarnations_[from.node], from.incarnation) != from.incarnation;
    return;
  }
  if (!raft_->leadership()->followers().contains(from)) return;
  if (std::holds_alternative<CopyWanted>(body)) {
    if (offers_.try_emplace(from).second) lane_.offers_changed();
    return;
  }
  const auto offer = offers_.find(from);
  if (offer == offers_.end() || !offer->second.is_made) return;
  if (const auto* joint = std::get_if<JointFetch>(&body)) return hear_joint_fetch(offer->second, *joint);
  const auto* fetch = std::get_if<CopyFetch>(&body);
  if (!fetch) return end_offer(from);
  offer->second.is_taken_up = true;
  offer->second.silent_ticks = 0;
  if (fetch->wanted.start == fetch->wanted.end) return;
  // A piece that is asked for again may only be slow, and each double of it would hold up the next one.
  if (fetch->wanted == offer->second.sent && offer->second.on_its_way != 0) return;
  const std::uint32_t most_bytes =
      lane_.copy_pace.piece_bytes(lane_.loop().now_us(), std::exchange(offer->second.written_bytes, 0));
  answer_fetch(lane_.loop(), journal_, *fetch, most_bytes, [this, from](CopyPiece piece, Errc error) {
    const auto open = offers_.find(from);
    if (open == offers_.end()) return;
    if (piece.lost_until > piece.wanted.start) {
      if (!is_wanted())  // else the catalog sees to it
        for (const auto voter : mark_.members.voters)
          if (in_sync().contains(voter.node)) (void)raft_->transfer_leadership(voter);
      // That the disk refused one place says nothing of the next. What it brings damaged need not be waited for again.
      if (std::exchange(open->second.failed, piece.wanted) != piece.wanted && error != Errc::damaged)
        open->second.failed_reads = 0;
      // A voter that is away may have it. The shard rather stands still.
      const auto lacks_it_too = [this](raft::ReplicaId voter) { return voter == id() || offers_.contains(voter); };
      if (++open->second.failed_reads < reads_before_loss || !std::ranges::all_of(mark_.members.voters, lacks_it_too))
        return;
      BRAID_LOG_LIMITED(error, "damage", {{"node", from.node.value}},
                        "partition {}, offsets {} to {} cannot be read here: the snapshot transfer omits them",
                        piece.wanted.partition.value, piece.wanted.start.value, piece.lost_until.value - 1);
    } else {
      open->second.failed_reads = 0;
    }
    open->second.sent = piece.wanted;
    send_piece(from, std::move(piece));
  });
}

void ShardReplica::send_piece(raft::ReplicaId follower, CopyPiece piece) {
  if (waits_for_copy_at(follower.node)) return send_for_copy(follower, std::move(piece));
  const std::int64_t delay_ms =
      lane_.copy_pace.delay_ms(piece.bytes(), lane_.order().copy_bytes_per_second, lane_.loop().now_us());
  if (delay_ms == 0) return send_for_copy(follower, std::move(piece));
  lane_.loop().after(delay_ms, [this, follower, piece = std::move(piece)] {
    if (offers_.contains(follower)) send_for_copy(follower, piece);
  });
}

/// No time tells a slow link from a loss. So each tick sends a question after it, which cannot overtake it: Raft's for
/// a read index, which every follower answers and shards have no other use for.
void ShardReplica::send_for_copy(raft::ReplicaId follower, ShardMessage::Body body) {
  offers_.at(follower).on_its_way = ++sent_for_copies_;
  send(follower, std::move(body));
}

void ShardReplica::note_arrival(raft::ReplicaId follower, std::uint64_t number) {
  const auto offer = offers_.find(follower);
  if (offer == offers_.end() || offer->second.on_its_way != number) return;
  offer->second.on_its_way = 0;
  offer->second.silent_ticks = 0;
}

void ShardReplica::add_open_offers_to(std::multiset<NodeId>& open) const {
  for (const auto& [follower, offer] : offers_)
    if (offer.has_logs) open.insert(follower.node);
}

bool ShardReplica::is_being_copied() const {
  return std::ranges::any_of(offers_, [](const auto& it) { return it.second.is_taken_up; });
}

bool ShardReplica::make_offer(bool also_for_moves, std::multiset<NodeId>& open) {
  if (!raft_ || !raft_->leadership()) return false;
  const auto& followers = raft_->leadership()->followers();
  for (auto& [follower, offer] : offers_) {
    const bool is_further = set_ && !mark_.members.is_voter(follower) && mark_.members.voters.size() >= wanted_voters();
    // A keeper that is being filled takes all places for hours, and another may lack only seconds.
    const bool has_room = is_further ? open.size() < most_open_offers / 2
                                     : open.size() < most_open_offers || !open.contains(follower.node);
    offer.is_alone |= is_further;
    if ((is_further && !also_for_moves) || (offer.is_alone && !has_room)) continue;
    // A follower gives up its tail for a copy, and Raft counts on what that has acknowledged.
    if (offer.is_made || !followers.contains(follower) || followers.at(follower).match() > applied_.index) continue;
    std::map<PartitionId, Offset> ends;
    for (const Written& written : tail_) {
      // What is in memory before it has its offsets only if it is committed: the next leader may give them out again.
      for (const auto& [partition, end] : written.gaps)
        ends.try_emplace(partition, std::max(end, journal_.state(partition).log_start));
      for (const auto& [partition, base_offset] : written.targets) ends.try_emplace(partition, base_offset);
    }
    std::vector<LogRange> logs = list_logs(journal_, shard());
    for (LogRange& log : logs) {
      if (const auto end = ends.find(log.partition); end != ends.end()) log.end = std::min(log.end, end->second);
      log.start = std::min(log.start, log.end);
    }
    offer.is_alone |= std::ranges::none_of(
        logs, [](const LogRange& it) { return is_queue_partition(it.partition) && it.start < it.end; });
    if (offer.is_alone && !has_room) return true;
    offer.has_logs = offer.is_alone && !logs.empty();
    if (offer.has_logs) open.insert(follower.node);
    const std::uint64_t name = offer.is_alone ? 0 : lane_.loop().random() | 1;
    if (!offer.is_alone) offer.joint = std::make_shared<JointOffer>(JointOffer{follower, {name}});
    send_for_copy(follower, CopyOffer{raft_->term(), raft_->log().applied(), std::move(logs), name});
    return offer.is_made = true;
  }
  return false;
}

void ShardReplica::end_offer(raft::ReplicaId follower) {
  offers_.erase(follower);
  raft_->snapshot_ended(follower, raft_->term());
  is_steering_due_ = true;
  lane_.offers_changed();
}

void ShardReplica::count_silence() {
  is_steering_due_ = true;
  std::vector<raft::ReplicaId> over;
  const auto& followers = raft_->leadership()->followers();
  for (auto& [follower, offer] : offers_) {
    offer.ticks_outside = offer.joint && offer.joint->part ? 0 : offer.ticks_outside + 1;
    const bool is_on_its_way = offer.on_its_way != 0;
    if (is_on_its_way) send(follower, RaftFrame{raft_->term(), raft::ConfirmLeader{offer.on_its_way}});
    // Each offer to one that has gone would keep its place from the others for seconds.
    const bool answers = followers.contains(follower) && followers.at(follower).is_alive(answers_at_all);
    if (offer.is_made ? ++offer.silent_ticks > offer_ticks && !(is_on_its_way && answers) : !answers)
      over.push_back(follower);
  }
  for (const auto follower : over) end_offer(follower);
  if (!offers_.empty()) lane_.offers_changed();
}

void ShardReplica::count_lags() {
  for (const auto& [follower, progress] : raft_->leadership()->followers()) {
    // The commit does not move past a learner that it waits for.
    const RaftIndex goal =
        follower == raft_->leadership()->awaited_learner() ? raft_->log().synced() : raft_->log().commit();
    if (progress.match() >= goal)
      lags_.erase(follower);
    else
      lags_.try_emplace(follower, goal).first->second.count_tick(progress.match(), goal);
  }
}

bool ShardReplica::lacks_copy() const {
  return mark_.incarnation != 0 && (mark_.is_copying || mark_.members.voters.empty());
}

bool ShardReplica::needs_history() const {
  if (history_.empty() || !raft_) return false;
  if (!raft_->leadership()) return !raft_->leader();
  return !std::ranges::all_of(raft_->leadership()->followers(),
                              [this](const auto& follower) { return has_caught_up(follower.first); });
}

bool ShardReplica::is_in_sync(raft::ReplicaId voter) const {
  if (const auto said = incarnations_.find(voter.node);
      said != incarnations_.end() && said->second != voter.incarnation)
    return false;
  // A new leader's credit is only for those that were in sync before: its successor is chosen by this.
  const std::set<NodeId>& known = set_ ? set_->found.in_sync : lane_.order().in_sync;
  const bool is_too_soon = ticks_as_leader_ < first_ticks && known.contains(voter.node);
  return is_too_soon && raft_->leadership()->followers().contains(voter) ? !offers_.contains(voter)
                                                                         : has_caught_up(voter);
}

bool ShardReplica::has_caught_up(raft::ReplicaId member) const {
  const raft::Leadership& leadership = *raft_->leadership();
  const auto progress = leadership.followers().find(member);
  if (progress == leadership.followers().end()) return member == id();
  if (const auto lag = lags_.find(member); lag != lags_.end() && lag->second.is_too_long()) return false;
  return progress->second.is_alive(answers_soon) && !offers_.contains(member) &&
         progress->second.match() >= std::max(leadership.first_index(), raft_->log().base().index);
}

std::set<NodeId> ShardReplica::in_sync() const {
  std::set<NodeId> nodes;
  for (const auto voter : mark_.members.voters)
    if (leads() && is_in_sync(voter)) nodes.insert(voter.node);
  return nodes;
}

void ShardReplica::add_status_of_set_to(LaneStatus& all) const {
  all.lacks_apart |= lacks_copy() && set_->wanted.contains(id().node) && set_->found.in_sync.contains(id().node);
  if (raft_ && set_->is_given_up([this](NodeId node) { return lane_.order().enrolled.contains(node); }))
    all.remains[shard()] = lacks_copy() ? raft::Position{} : raft_->log().last();
  if (!leads() || !is_wanted()) return;
  SetReport& report = all.apart[shard()] = {loan_.epoch, set_->wanted};
  for (const auto member : mark_.members.everybody()) report.found.members.insert(member.node);
  for (const auto voter : mark_.members.voters) {
    report.found.voters.insert(voter.node);
    if (is_in_sync(voter)) report.found.in_sync.insert(voter.node);
  }
}

void ShardReplica::add_status_to(LaneStatus& all) const {
  all.has_copies |= has_copy();
  all.needs_low_disk |= needs_low_disk();
  if (has_tenure_ && log_.has_records_in_memory()) all.in_memory.insert(shard());
  if (has_tenure_ && shard() == kServiceShard) all.service_shard = {loan_.epoch, tenure_};
  all.lacks_assigned_copy |= is_wanted() && lacks_copy();
  if (set_) return add_status_of_set_to(all);
  all.without_copy += lacks_copy();
  if (!leads() || !is_wanted()) return;
  const auto& voters = mark_.members.voters;
  std::optional<Followers>& led = all.followers;
  if (!led) {
    led.emplace();
    for (const auto voter : voters) led->voters.insert(voter.node);
    led->in_sync = led->voters;
  }
  for (const auto voter : voters) led->members.insert(voter.node);
  bool is_second_behind = lane_.order().keepers.size() == 2 && voters.size() == 1;
  for (const auto learner : mark_.members.learners) {
    const raft::Leadership& leadership = *raft_->leadership();
    const bool has_all = has_caught_up(learner) && is_in_sync(learner) && learner == leadership.awaited_learner() &&
                         leadership.followers().at(learner).match() >= raft_->log().commit();
    led->members.insert(learner.node);
    if (has_all && lane_.order().keepers.contains(learner.node)) is_second_behind = false;
  }
  all.is_second_behind |= is_second_behind;
  const auto voter_on = [&](NodeId node) { return std::ranges::find(voters, node, &raft::ReplicaId::node); };
  std::erase_if(led->voters, [&](NodeId node) { return voter_on(node) == voters.end(); });
  std::erase_if(led->in_sync, [&](NodeId node) { return !led->voters.contains(node) || !is_in_sync(*voter_on(node)); });
}

}  // namespace braid::cluster
