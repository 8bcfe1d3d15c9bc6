// Braid, Apache-2.0.
//
// How a leader's log gets to its followers (from the tail or the journal, or as a snapshot) and when it commits.
#include "cluster/raft/leadership.hpp"

#include "model/portion.hpp"

namespace braid::raft {

Progress* Leadership::find_follower(ReplicaId id) {
  const auto found = followers_.find(id);
  return found == followers_.end() ? nullptr : &found->second;
}

void Leadership::advance_commit() {
  // §10.2.1: the leader writes while its followers do, and like them counts once it has synced.
  const auto synced_at = [&](ReplicaId id) { return id == self_ ? log_.synced() : followers_.at(id).match(); };
  // The term begins without the learner, or its host could never report that the learner is gone.
  const Progress* learner = awaited_learner_ ? find_follower(*awaited_learner_) : nullptr;
  const RaftIndex most = learner ? std::max(learner->match(), first_index_) : log_.last().index;
  for (const auto voter : log_.members().voters) {
    const RaftIndex index = std::min(synced_at(voter), most);
    if (index < first_index_) continue;  // §3.6.2: an entry of a former term can be on a majority and still be lost
    if (log_.members().has_majority([&](ReplicaId id) { return synced_at(id) >= index; })) log_.commit_through(index);
  }
}

void Leadership::replicate_to(ReplicaId id, Progress& progress) {
  const RaftIndex applied = log_.applied().last.index;
  while (true) {
    switch (progress.what_is_due(log_, limits_)) {
      case Progress::Due::nothing:
        return;
      case Progress::Due::probe:
        send_append(id, progress, {});
        break;
      case Progress::Due::entries:
        if (progress.next() > applied) {
          send_append(id, progress, log_.tail_from(progress.next(), portion(limits_.append_bytes, 512)));
        } else {
          output_.loads.push_back({id, term_, progress.next(), applied, portion(limits_.append_bytes, 512)});
          progress.load_requested();
        }
        break;
      case Progress::Due::snapshot:  // §5.1
        send_to(id, log_.applied());
        progress.snapshot_sent(applied);
        break;
    }
  }
}

void Leadership::send_append(ReplicaId id, Progress& progress, std::vector<Entry> entries) {
  const Position previous = log_.position_at(index_before(progress.next()));
  if (entries.empty())
    progress.probe_sent();
  else
    progress.entries_sent(entries);
  send_to(id, Append{previous, log_.commit(), std::move(entries)});
}

void Leadership::entries_loaded(ReplicaId follower, std::vector<Entry> entries) {
  Progress* progress = find_follower(follower);
  if (!progress) return;
  progress->host_answered();
  if (entries.empty()) return progress->load_failed();
  // While the journal was read, the follower may have answered or the base moved.
  if (progress->what_is_due(log_, limits_) != Progress::Due::entries) return;
  if (progress->next() != entries.front().position.index) return;
  assert(log_.contains(entries.back().position) && "the journal has what Raft has written");
  send_append(follower, *progress, std::move(entries));
}

void Leadership::snapshot_ended(ReplicaId follower) {
  if (Progress* progress = find_follower(follower)) progress->host_answered();
}

}  // namespace braid::raft
