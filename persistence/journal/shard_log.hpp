// Braid, Apache-2.0.
//
// The logs of one shard, as those see them who live in it: partitions, queues, and through partitions whatever keeps
// its state in a log. Who appends is told "as durable as asked"; what that takes is not theirs to know. On one node it
// is the node's own disk; in a cluster it will be a majority of them, behind this same interface.
//
// What is appended and not that durable yet is the shard's tail: it has its offsets already, and may still go.
//
// The journal below belongs to a loop, and to all shards that live there. So it is the journal that is asked for what
// concerns several of them at once (a batch for many queues, a sync) or only this node (files, compaction).
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "persistence/journal/journal.hpp"

namespace braid {

class ShardLog {
 public:
  virtual ~ShardLog() = default;

  virtual ShardId shard() const = 0;
  /// A partition is known from its first append or from here.
  virtual void create(PartitionId) = 0;
  virtual bool knows(PartitionId) const = 0;
  /// With the tail.
  virtual LogState state(PartitionId) const = 0;
  /// Where the partition's part of the tail begins; the log's end when there is none.
  virtual Offset committed_end(PartitionId) const = 0;

  /// As Journal::append; the shard is filled in.
  virtual Errc append(AppendRequest, AppendDone done) = 0;
  virtual void read(ReadRequest, std::function<void(ReadResult)> done) = 0;
  virtual void batch_for_timestamp(PartitionId, Offset from, Timestamp at,
                                   std::function<void(Errc, std::optional<Offset>)> done) = 0;
  virtual std::optional<Offset> batch_of_max_timestamp(PartitionId) const = 0;
  virtual Errc set_log_start(PartitionId, Offset, AppendDone done) = 0;
  virtual Errc set_log_starts(std::span<const LogStart>, AppendDone done) = 0;
  virtual Errc drop(PartitionId, AppendDone done) = 0;
  virtual ProducerStates& producers(PartitionId) = 0;
  virtual TransactionIndex* transactions(PartitionId) = 0;
};

/// A quorum of one: what this journal has made as durable as asked is committed.
std::unique_ptr<ShardLog> open_sole_replica(ShardId, Journal&);

}  // namespace braid
