// Braid, Apache-2.0.
//
// A follower while it gets a copy. The batches go into its logs as they come, and nobody sees half a copy for all that:
// from the mark that begins it to the one that ends it the replica takes no entry and stands for no election. It still
// votes, by the log that it has given up, since its leader may die meanwhile and the third node then needs it.
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint32_t fetch_again_ticks = 2, ask_anew_ticks = 8, ask_without_room_ticks = 12;

}  // namespace

/// Raft never sends again what was acknowledged, so a follower whose disk was put back would lack that for the rest of
/// the term, and be taken for in sync. A rejection gives it away; where nothing is appended, one that answers no
/// append, which Raft passes over. An offer for one that is merely late does no harm: who has all declines it.
void ShardReplica::look_for_forgotten(raft::ReplicaId from, const RaftFrame& frame) {
  if (frame.term != raft_->term()) return;
  const auto* heartbeat = std::get_if<raft::Heartbeat>(&frame.payload);
  if (heartbeat && heartbeat->commit > raft_->log().last().index)
    send(from, RaftFrame{frame.term, raft::AppendRejected{RaftIndex{}, raft_->log().last()}});
  const auto* rejected = std::get_if<raft::AppendRejected>(&frame.payload);
  if (!rejected || !raft_->leadership() || offers_.contains(from)) return;
  const auto& followers = raft_->leadership()->followers();
  if (!followers.contains(from) || rejected->hint.index >= followers.at(from).match()) return;
  BRAID_LOG_LIMITED(warning, "cluster", {{"node", from.node.value}, {"shard", shard().value}},
                    "a replica lacks what it has acknowledged, as if its disk was restored from an old copy: it gets a "
                    "snapshot transfer");
  hear_follower(from, CopyWanted{});
}

void ShardReplica::hear_offer(raft::ReplicaId from, const CopyOffer& offer) {
  if (!raft::Message{from, id(), offer.term, offer.as_of}.is_well_formed()) return;
  if (raft_->step({from, id(), offer.term, raft::Heartbeat{}}) != raft::Receipt::taken || offer.term != raft_->term())
    return;
  end_turn();  // a term that has ended with this
  const raft::Log& log = raft_->log();
  if (!mark_.is_copying && (offer.as_of.last.index <= log.commit() || log.contains(offer.as_of.last))) {
    (void)raft_->step({from, id(), offer.term, offer.as_of});
    return send(from, CopyEnded{});
  }
  if (mark_.is_copying) return fetch_copy(from, offer);
  // What a new replica finds is of another time, and may be anything.
  begin_copying(has_copy() ? std::vector<LogCut>() : cuts_of_everything(), [=, this] { fetch_copy(from, offer); });
}

void ShardReplica::fetch_copy(raft::ReplicaId from, const CopyOffer& offer) {
  source_ = from;
  stalled_ticks_ = 0;
  // Not even if it lacks no batch: the marks of one copy after the other would fill the disk too.
  if (is_spared() && !offer.logs.empty()) {
    trim_to(journal_, shard(), offer.logs);
    return end_copy(false);
  }
  copy_ = std::make_unique<ShardCopy>(journal_, shard(), offer, std::bind_front(&ShardReplica::write_copied, this),
                                      lane_.options().lost);
  go_on_copying();
}

std::vector<LogCut> ShardReplica::cuts_of_everything() const {
  std::vector<LogCut> cuts;
  for (const PartitionId partition : journal_.partitions_of(shard())) cuts.push_back({partition, Offset{-1}});
  return cuts;
}

std::vector<raft::ReplicaId> ShardReplica::other_members() const {
  std::vector<raft::ReplicaId> others;
  for (const auto member : mark_.members.everybody())
    if (member.node != id().node) others.push_back(member);
  return others;
}

bool ShardReplica::has_committed(PartitionId partition, Offset end) const {
  if (!raft_ || !has_copy() || !journal_.knows(partition)) return false;
  const LogState log = journal_.state(partition);
  return log.shard == shard() && end <= std::min(log.disk_end, committed_end(partition));
}

void ShardReplica::repair(const std::vector<DamagedRange>& ranges) {
  end_turn();
  if (!raft_ || !raft_->leader() || raft_->leadership() || mark_.is_copying || mark_.members.voters.empty()) return;
  std::vector<LogCut> cuts;
  for (const DamagedRange& range : ranges) {
    if (cuts.empty() || cuts.back().partition != range.partition)
      BRAID_LOG_LIMITED(warning, "damage", {{"node", raft_->leader()->node.value}},
                        "partition {} is damaged from offset {} on, and is repaired from another replica",
                        range.partition.value, range.first.value);
    cuts.push_back(cut_at(range.partition, range.first));
  }
  begin_copying(std::move(cuts), [] {});
  lane_.look_for_more_damage();
}

void ShardReplica::begin_copying(std::vector<LogCut> cuts, std::function<void()> then) {
  const raft::Position last = last_written();
  for (const LogCut& cut : take_back(applied_.index)) cuts.push_back(cut);
  if (raft_->term() > mark_.vote.term) mark_.vote = {raft_->term()};
  mark_.is_copying = true;
  mark_.floor = std::max(mark_.floor, last);
  raft_.reset();
  when_written_.clear();
  lane_.status_changed();
  save(last, last, cuts, [this, last, then = std::move(then)] {
    begin_raft(raft::StoredLog::founded_on({last, mark_.members}));
    then();
  });
}

bool ShardReplica::waits_for_copy_at(NodeId node) const {
  const auto can_acknowledge = [&](raft::ReplicaId voter) {
    return voter.node != node && !offers_.contains(voter) && (voter == id() || lane_.options().is_in_reach(voter.node));
  };
  return std::ranges::count(mark_.members.voters, node, &raft::ReplicaId::node) > 0 &&
         !mark_.members.has_majority(can_acknowledge);
}

void ShardReplica::go_on_copying() {
  const auto wanted = copy_->wanted();
  if (!wanted) return end_copy(true);
  // An offer that stayed open would tell of no deletion, and be in the way of those of other shards, which may.
  if (lacks_room_for_copy()) return end_copy(false);
  is_copy_held_back_ = (lane_.is_disk_behind() || (lane_.is_copy_budget_spent() && !waits_for_copy_at(id().node))) &&
                       !copy_->is_at_first_fetch();
  if (copy_->is_joint() && !is_copy_held_back_) return send(source_, copy_->joint_fetch());
  // To ask for nothing keeps the offer open: with a new one a compacted log would begin anew, and never end.
  send(source_, is_copy_held_back_ ? CopyFetch{{wanted->partition, wanted->start, wanted->start}} : copy_->fetch());
}

void ShardReplica::end_copy(bool is_whole) {
  const std::unique_ptr<ShardCopy> copy = std::move(copy_);
  if (!is_whole) return send(source_, CopyEnded{});
  const raft::Snapshot as_of = copy->offer().as_of;
  if (raft_->term() > mark_.vote.term) mark_.vote = {raft_->term()};
  mark_.is_copying = false;
  mark_.members = as_of.members;
  raft_.reset();
  when_written_.clear();
  save(as_of.last, as_of.last, {}, [this, as_of, term = copy->offer().term] {
    begin_raft(raft::StoredLog::founded_on(as_of));
    (void)raft_->step({source_, id(), term, as_of});
    end_turn();  // its acceptance first, or the leader would offer again
    send(source_, CopyEnded{});
    lane_.status_changed();
  });
}

void ShardReplica::tick_copying() {
  if (copy_ && (is_copy_held_back_ || ++stalled_ticks_ % fetch_again_ticks == 0)) go_on_copying();
  if (!copy_ && lacks_room_for_copy() && ++stalled_ticks_ < ask_without_room_ticks) return;
  if (raft_ && raft_->leader() && (!copy_ || stalled_ticks_ >= ask_anew_ticks || raft_->leader() != source_))
    send(*raft_->leader(), CopyWanted{});
}

}  // namespace braid::cluster
