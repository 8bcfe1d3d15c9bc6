// Braid, Apache-2.0.
//
// The shard as its residents have it. Their batches are in the logs at once, as on a node alone. A log start or a drop
// cannot be taken back, so the journal gets it only when it is committed; until then it is kept here, where they see
// it.
#include <fmt/core.h>

#include "cluster/shards/lane.hpp"
#include "cluster/shards/replica.hpp"

namespace braid::cluster {

bool ShardReplica::knows(PartitionId partition) const {
  return journal_.knows(partition) && !dropping_.contains(partition);
}

LogState ShardReplica::state(PartitionId partition) const {
  if (dropping_.contains(partition)) return {};
  LogState log = journal_.state(partition);
  if (const auto moving = moving_starts_.find(partition); moving != moving_starts_.end())
    log.log_start = std::max(log.log_start, moving->second);
  if (log.log_start == log.end) log.bytes = 0;
  return log;
}

Offset ShardReplica::committed_end(PartitionId partition) const {
  for (const Written& written : tail_)
    for (const auto& target : written.targets)
      if (target.partition == partition) return target.base_offset;
  return journal_.state(partition).end;
}

void ShardReplica::read(ReadRequest request, std::function<void(ReadResult)> done) {
  journal_.read(request, [this, request, done = std::move(done)](ReadResult result) {
    if (result.error != Errc::damaged || !serves()) return done(judge(request, std::move(result)));
    const Offset last(result.readable_from.value - 1);
    lane_.patcher.patch_now(*this, {request.partition, last, last}, [=, this] {
      if (!serves()) return done({Errc::storage_failed, result.readable_from, {}, 0, {}});
      journal_.read(request, [=, this](ReadResult again) { done(judge(request, std::move(again))); });
    });
  });
}

ReadResult ShardReplica::judge(const ReadRequest& request, ReadResult result) {
  if (result.error == Errc::damaged || result.error == Errc::storage_failed) {
    if (in_sync().size() > 1) lane_.make_way(fmt::format("records of shard {} cannot be read here", shard().value));
    // Residents pass over damage for good, and a voter that is away or behind may have those records.
    if (!serves() || mark_.members.voters.size() > 1) result.error = Errc::storage_failed;
  }
  // The journal follows a successor by now, who drops logs and cuts tails that the residents here still count on.
  if (!serves() && request.from < request.limit && result.batches.empty()) result.error = Errc::storage_failed;
  return result;
}

Errc ShardReplica::append(AppendRequest request, AppendDone done) {
  if (!serves()) return Errc::not_leader;
  if (dropping_.contains(request.partition)) return Errc::unknown_partition;
  if (request.durability == Durability::memory) {
    // Never answered by the journal: earlier answers may wait here or in the lane.
    const Errc taken = journal_.append(std::move(request), nullptr);
    if (taken == Errc::none) answer_in_turn(std::move(done));
    return taken;
  }
  const std::int64_t delta = request.last_offset.value - request.base_offset.value;
  if (request.base_offset != journal_.state(request.partition).end || delta < 0 || delta >= INT32_MAX)
    return Errc::offset_out_of_range;
  const Errc refused = lane_.refusal_of(request.batch);
  if (refused != Errc::none && !(refused == Errc::overloaded && request.insists)) return refused;
  // Not as an unknown outcome: the partition would note a batch of its producer that is in no log.
  if (!raft_->leadership()) return lane_.term_ended(shard()), Errc::not_leader;
  ShardBatch batch{{{request.partition, request.base_offset}},
                   std::move(request.batch),
                   static_cast<std::int32_t>(delta),
                   request.max_timestamp,
                   request.arrived};
  if (propose_batch(std::move(batch), nullptr, std::move(done))) write_proposed();
  return Errc::none;
}

/// A disk that refuses ends the term, so only the tail can grow.
Errc ShardReplica::refusal_to_insist() const {
  return lane_.tail_bytes > lane_.options().tail_bytes ? Errc::overloaded : Errc::none;
}

std::optional<raft::Entry> ShardReplica::propose_batch(ShardBatch batch, std::shared_ptr<const raft::SharedBody> shared,
                                                       AppendDone done) {
  // What was on its way to a queue that has ended. Behind the drop it would be there on some nodes only.
  std::erase_if(batch.targets, [this](const ShardBatch::Target& it) { return dropping_.contains(it.partition); });
  lane_.copy_pace.count_written(batch.batch.size() / (shared ? shared->sharers : 1));
  for (auto& [follower, offer] : offers_) offer.written_bytes += batch.batch.size();
  if (batch.targets.empty()) return answer_in_turn(std::move(done)), std::nullopt;
  Bytes body = shared ? encode_without_bytes(std::move(batch)) : encode_change(std::move(batch));
  return propose_entry(std::move(body), std::move(shared), std::move(done));
}

Errc ShardReplica::set_log_starts(std::span<const LogStart> starts, AppendDone done) {
  if (!serves()) return Errc::not_leader;
  for (const LogStart& start : starts) {
    if (!knows(start.partition)) return Errc::unknown_partition;
    if (start.offset.value < 0 || start.offset > journal_.state(start.partition).end) return Errc::offset_out_of_range;
  }
  std::vector<LogStart> replicated;
  for (const LogStart& start : starts) {
    if (journal_.state(start.partition).disk_end.value == 0) {  // no other node has anything of it
      journal_.set_log_start(start.partition, start.offset, nullptr);
      continue;
    }
    replicated.push_back(start);
    Offset& moving = moving_starts_[start.partition];
    moving = std::max(moving, start.offset);
  }
  replicated.empty() ? answer_in_turn(std::move(done)) : propose(std::move(replicated), std::move(done));
  return Errc::none;
}

Errc ShardReplica::drop(PartitionId partition, AppendDone done) {
  if (!serves()) return Errc::not_leader;
  dropping_.insert(partition).second ? propose(DropLog{partition}, std::move(done)) : answer_in_turn(std::move(done));
  return Errc::none;
}

void ShardReplica::propose(const ShardChange& change, AppendDone done) {
  if (propose_entry(encode_change(change), nullptr, std::move(done))) write_proposed();
}

std::optional<raft::Entry> ShardReplica::propose_entry(Bytes body, std::shared_ptr<const raft::SharedBody> shared,
                                                       AppendDone done) {
  const auto position = raft_->propose(raft_->term(), body, shared);
  if (!position) {  // the term has ended in this turn, and the lane hears of it at its end
    lane_.term_ended(shard());
    lane_.answer(std::move(done), Errc::unknown_outcome);
    return std::nullopt;
  }
  answers_.push_back({position->index, std::move(done)});
  lane_.wake(*this);
  return raft::Entry{*position, std::move(body), nullptr, std::move(shared)};
}

void ShardReplica::write_proposed() {
  if (const RaftIndex written = last_written().index; written < raft_->log().last().index)
    write_entries(raft_->log().tail_from(raft::index_after(written), SIZE_MAX));
}

void ShardReplica::answer_in_turn(AppendDone done) {
  if (answers_.empty()) return lane_.answer(std::move(done), Errc::none);
  answers_.push_back({answers_.back().index, std::move(done)});
}

void ShardReplica::forget_applied(const ShardChange& change) {
  if (const auto* dropped = std::get_if<DropLog>(&change)) {
    dropping_.erase(dropped->partition);
    return;
  }
  for (const LogStart& start : std::get<std::vector<LogStart>>(change))
    if (const auto at = moving_starts_.find(start.partition); at != moving_starts_.end() && at->second <= start.offset)
      moving_starts_.erase(at);
}

}  // namespace braid::cluster
