// Braid, Apache-2.0.
//
// What the proxies of one loop share (remote_partition.hpp): their handles, the producer id that makes their appends
// idempotent, and the account of the appends that wait for each shard.
#pragma once

#include <map>

#include "actors/log/calls/stalled_publishes.hpp"
#include "actors/log/services.hpp"

namespace braid::calls {

class RemotePartitions : public std::enable_shared_from_this<RemotePartitions> {
 public:
  explicit RemotePartitions(LogServices& services) : services_(services) {}

  /// Whether requests to this partition go straight to it, as on a single node.
  bool is_direct(const PartitionPlace& place) const;
  /// While a proxy exists all requests go through it, so that none overtakes another.
  bool has(PartitionId partition) const { return actors_.contains(partition); }
  PartitionActor open(PartitionId partition);
  /// Returns whether its handle was given out since the last call.
  bool take_opened(PartitionId partition) { return std::exchange(actors_.at(partition).was_opened, false); }
  void forget(PartitionId partition) { actors_.erase(partition); }

  /// Each call returns an epoch that no earlier batch has. Without an id it returns nothing.
  std::optional<ProducerIdentity> next_identity();
  void use_producer_id(ProducerId id) { last_identity_ = {id, ProducerEpoch{-1}}; }

  /// Counts an append that begins to wait, and pauses its publisher if the shard has too many. Returns false, and
  /// counts nothing, if the shard is stalled and memory is short.
  [[nodiscard]] bool admit(ShardId shard, std::size_t bytes, const PublishingActor& source);
  /// `is_progress` is false if the append has failed.
  void release(ShardId shard, std::size_t bytes, bool is_progress);
  /// Whether appends that wait for the shard have to be refused (stalled_publishes.hpp).
  bool must_refuse_waiting(ShardId shard) const;
  std::int64_t look_at_stalls_ms() const { return stalls_.look_again_ms(); }

 private:
  struct Entry {
    PartitionActor actor;
    bool was_opened = false;
  };
  struct Backlog {
    std::uint64_t bytes = 0;
    std::int64_t moved_at_ms = 0;
    std::map<caf::actor_id, PublishingActor> paused = {};
  };
  std::uint64_t most_bytes_of_shard() const;

  LogServices& services_;
  const StalledPublishes stalls_{services_.loop, services_.budget, services_.loops};
  std::map<PartitionId, Entry> actors_;
  ProducerIdentity last_identity_;
  std::map<ShardId, Backlog> backlogs_;
  std::uint64_t backlog_bytes_ = 0;
};

}  // namespace braid::calls
