// Braid, Apache-2.0.
//
// A replica's part in a convoy (convoy.hpp), as the leader and as the follower.
#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"

namespace braid::cluster {
namespace {

/// So long the others wait for a shard that begins or ends a copy.
constexpr std::uint32_t joining_ticks = 6;
/// Of one piece, for which all others wait. A new offer goes on where this one has come to.
constexpr std::uint32_t most_repeats = 4;

}  // namespace

void ShardReplica::load(raft::LoadRequest request, const std::function<bool(const raft::SharedBody&)>& is_in_step) {
  if (!raft_ || !raft_->leadership() || raft_->term() != request.term) return;
  request.last = std::max(request.last, applied_.index);
  std::vector<raft::Entry> entries;
  std::size_t bytes = 0;
  if (!history_.empty() && history_.front().position.index <= request.first)
    for (std::size_t i = request.first.value - history_.front().position.index.value; i < history_.size(); ++i) {
      const raft::Entry& entry = history_[i];
      const bool waits = entry.shared && !is_in_step(*entry.shared);
      if (waits && entries.empty())
        return lane_.convoy_to(request.follower.node).load_later(*this, request, entry.shared->number);
      bytes += entry.own_bytes();
      if (waits || (bytes > request.max_bytes && !entries.empty())) break;
      entries.push_back(entry);
    }
  raft_->entries_loaded(request, std::move(entries));
  lane_.wake(*this);
}

bool ShardReplica::has_history_for(NodeId node) const {
  return raft_ && raft_->leadership() && std::ranges::any_of(raft_->leadership()->followers(), [&](const auto& it) {
           return it.first.node == node && it.second.next() <= applied_.index && !offers_.contains(it.first);
         });
}

bool ShardReplica::is_about_to_join(NodeId node) const {
  return std::ranges::any_of(offers_, [node](const auto& it) {
    const Offer& offer = it.second;
    return it.first.node == node && !offer.is_alone && !(offer.joint && offer.joint->part) &&
           offer.ticks_outside < joining_ticks;
  });
}

void ShardReplica::hear_joint_fetch(Offer& offer, const JointFetch& fetch) {
  if (!offer.joint || offer.joint->sent.offer != fetch.offer) return;
  JointOffer& joint = *offer.joint;
  offer.is_taken_up = true;
  offer.silent_ticks = 0;
  if (fetch.number == joint.sent.number && offer.on_its_way == 0)
    return ++joint.repeats > most_repeats ? end_offer(joint.follower) : send_for_copy(joint.follower, joint.sent);
  if (fetch.number != joint.sent.number + 1 || joint.sent.is_last) return;
  joint.is_next_wanted = true;
  joint.sent.entries.clear();
  if (fetch.number > 1) return;
  lane_.convoy_to(joint.follower.node).copy(*this, offer.joint, fetch.logs);
  send_joint_piece(joint);  // an empty one, so that the list is not sent again and again
}

void ShardReplica::send_joint_piece(JointOffer& offer) {
  offer.is_next_wanted = false;
  offer.repeats = 0;
  offer.sent = {offer.sent.offer, offer.sent.number + 1, !offer.part};
  if (offer.part) offer.sent.entries.swap(offer.part->entries);
  send_for_copy(offer.follower, offer.sent);
}

bool ShardReplica::accepts(NodeId from, const ShardMessage& message) const {
  return raft_ && copy_ && source_ == raft::ReplicaId{from, message.from} && message.to == mark_.incarnation &&
         !lacks_room_for_copy() && copy_->accepts(std::get<JointPiece>(message.body));
}

void ShardReplica::write_copied(ShardBatch batch) {
  lane_.count_copied(batch.batch.size(), !waits_for_copy_at(id().node));
  drop_starts_past(batch);
  AppendDone done = count_write(batch.batch.size());
  write_batch({}, std::move(batch), std::move(done));
}

void ShardReplica::go_on_behind(const JointPiece& piece) {
  stalled_ticks_ = 0;
  copy_->go_on_behind(piece);
  go_on_copying();
}

}  // namespace braid::cluster
