// Braid, Apache-2.0.
//
// The logs of one shard, as those see them who live in it: partitions, queues, and through partitions whatever keeps
// its state in a log. Who appends is told "as durable as asked"; what that takes is not theirs to know. On one node it
// is the node's own disk. In a cluster it is a majority of them: then changes go by way of a `Quorum`, from a moment on
// at which residents may be at work already.
//
// What is appended and not that durable yet is the shard's tail: it has its offsets already, and may still go.
//
// The journal below belongs to a loop, and to all shards that live there. So it is the journal that is asked for what
// concerns several of them at once (a sync) or only this node (files, compaction).
#pragma once

#include <functional>
#include <optional>
#include <set>

#include "persistence/journal/journal.hpp"

namespace braid {

/// The replicas of a shard (cluster/shards/). Each call is as that of ShardLog; those that change anything are refused
/// with Errc::not_leader unless the shard's residents live on this node.
class Quorum {
 public:
  virtual bool knows(PartitionId) const = 0;
  virtual LogState state(PartitionId) const = 0;
  virtual Offset committed_end(PartitionId) const = 0;
  /// What cannot be read here and may be on another node is storage_failed, not damaged: it is not to be passed over.
  virtual void read(ReadRequest, std::function<void(ReadResult)> done) = 0;
  virtual Errc append(AppendRequest, AppendDone done) = 0;
  virtual Errc refusal_to_insist() const = 0;
  virtual Errc set_log_starts(std::span<const LogStart>, AppendDone done) = 0;
  virtual Errc drop(PartitionId, AppendDone done) = 0;

 protected:
  ~Quorum() = default;
};

class ShardLog {
 public:
  /// A quorum of one: what this journal has made as durable as asked is committed.
  ShardLog(ShardId shard, Journal& journal) : shard_(shard), journal_(journal) {}
  /// For good; `quorum` outlives the calls.
  void replicate(Quorum& quorum) { quorum_ = &quorum; }

  ShardId shard() const { return shard_; }
  Journal& journal() const { return journal_; }
  /// A partition is known from its first append or from here.
  void create(PartitionId partition) { journal_.create(partition, shard_); }
  bool knows(PartitionId partition) const { return quorum_ ? quorum_->knows(partition) : journal_.knows(partition); }
  /// With the tail.
  LogState state(PartitionId partition) const {
    return quorum_ ? quorum_->state(partition) : journal_.state(partition);
  }
  /// Where the partition's part of the tail begins; the log's end when there is none.
  Offset committed_end(PartitionId partition) const {
    return quorum_ ? quorum_->committed_end(partition) : journal_.answered_end(partition);
  }

  /// As Journal::append; the shard is filled in.
  Errc append(AppendRequest request, AppendDone done) {
    request.shard = shard_;
    if (request.durability == Durability::memory) written_to_memory_.insert(request.partition);
    if (quorum_) return quorum_->append(std::move(request), std::move(done));
    return journal_.append(std::move(request), std::move(done));
  }
  Errc refusal_to_insist() const { return quorum_ ? quorum_->refusal_to_insist() : journal_.refusal_to_insist(); }
  Errc set_log_start(PartitionId partition, Offset offset, AppendDone done) {
    const LogStart start{partition, offset};
    return set_log_starts({&start, 1}, std::move(done));
  }
  Errc set_log_starts(std::span<const LogStart> starts, AppendDone done) {
    if (quorum_) return quorum_->set_log_starts(starts, std::move(done));
    return journal_.set_log_starts(starts, std::move(done));
  }
  Errc drop(PartitionId partition, AppendDone done) {
    written_to_memory_.erase(partition);
    return quorum_ ? quorum_->drop(partition, std::move(done)) : journal_.drop(partition, std::move(done));
  }

  void read(ReadRequest request, std::function<void(ReadResult)> done) {
    quorum_ ? quorum_->read(request, std::move(done)) : journal_.read(request, std::move(done));
  }
  void batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                           std::function<void(Errc, std::optional<Offset>)> done) {
    journal_.batch_for_timestamp(partition, from, at, std::move(done));
  }
  std::optional<Offset> batch_of_max_timestamp(PartitionId partition) const {
    return journal_.batch_of_max_timestamp(partition);
  }
  ProducerStates& producers(PartitionId partition) { return journal_.producers(partition); }
  TransactionIndex* transactions(PartitionId partition) { return journal_.transactions(partition); }

  /// Whether the partition has had an append with durability `memory` since this node began to lead the shard.
  bool has_written_to_memory(PartitionId partition) const { return written_to_memory_.contains(partition); }
  /// Whether some of those records are left. They are lost when the shard moves.
  bool has_records_in_memory() const;
  /// For a node that no longer leads the shard. Returns the cuts that take those records out of the logs.
  std::vector<LogCut> give_up_records_in_memory();

 private:
  std::optional<LogCut> find_records_in_memory(PartitionId partition) const;

  const ShardId shard_;
  Journal& journal_;
  Quorum* quorum_ = nullptr;
  std::set<PartitionId> written_to_memory_;
};

}  // namespace braid
