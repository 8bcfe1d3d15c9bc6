// Braid, Apache-2.0.
//
// What a lane tells of itself: to its member, and to people.
#include "cluster/shards/lane.hpp"

namespace braid::cluster {

void LaneStatus::add(const LaneStatus& other) {
  if (other.service_shard) service_shard = other.service_shard;
  if (other.followers) followers ? followers->add(*other.followers) : void(followers = other.followers);
  lacks_assigned_copy |= other.lacks_assigned_copy;
  without_copy += other.without_copy;
  has_copies |= other.has_copies;
  damaged.insert(damaged.end(), other.damaged.begin(), other.damaged.end());
  being_patched.insert(being_patched.end(), other.being_patched.begin(), other.being_patched.end());
  has_disk_failed |= other.has_disk_failed;
  room = std::min(room, other.room);
  if (ending.empty()) ending = other.ending;
  is_second_behind |= other.is_second_behind;
  apart.insert(other.apart.begin(), other.apart.end());
  remains.insert(other.remains.begin(), other.remains.end());
  lacks_apart |= other.lacks_apart;
  needs_low_disk |= other.needs_low_disk;
  in_memory.insert(other.in_memory.begin(), other.in_memory.end());
}

std::optional<NodeId> Lane::contradicted_by() const {
  for (const auto& replica : replicas_)
    if (const auto other = replica->contradicted_by()) return other->node;
  return std::nullopt;
}

LaneFigures Lane::figures() const {
  LaneFigures figures{.terms_won = terms_won, .tail_bytes = tail_bytes, .copied_bytes = copied_bytes_};
  const bool is_second_behind = reported_ && reported_->is_second_behind;
  for (const auto& replica : replicas_) {
    if (replica->is_kept_elsewhere()) continue;
    ++(replica->leads() || !is_replicated() ? figures.led
       : replica->lacks_copy()              ? figures.without_copy
                                            : figures.followed);
    figures.under_replicated +=
        replica->leads() && (is_second_behind || replica->in_sync().size() < replica->wanted_voters());
  }
  return figures;
}

void Lane::report() {
  if (!order_) return;
  LaneStatus status{.generation = order_->generation, .room = options_.room()};
  for (const auto& replica : replicas_) replica->add_status_to(status);
  // Who is told that a node is drained stops it. A full disk may take no checkpoint, and so keep its files.
  const auto has_dead_files = [](const Journal* it) { return it->statistics().dead_files > 0; };
  is_clearing_ = !status.has_copies && status.room > DiskRoom::low && (!reported_ || reported_->has_copies) &&
                 std::ranges::any_of(journals_, has_dead_files);
  status.has_copies |= is_clearing_;
  for (const Journal* journal : journals_)
    for (const DamagedRange& range : journal->damaged_ranges()) {
      if (patcher.is_beyond_patching(range)) status.damaged.push_back(range);
      if (!patcher.is_ruled_out(range)) status.being_patched.push_back(range);
    }
  status.has_disk_failed = has_disk_failed_;
  status.ending = ending_;
  if (reported_ != status) options_.report(*(reported_ = std::move(status)));
}

}  // namespace braid::cluster
