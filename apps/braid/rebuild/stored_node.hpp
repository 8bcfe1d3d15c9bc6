// Braid, Apache-2.0.
//
// The replicas of shards in the journals of one node, as a backup or a stopped node has them.
#pragma once

#include "cluster/shards/records.hpp"
#include "persistence/offline/journal_builder.hpp"

namespace braid::cli {

struct StoredReplica {
  offline::SourceJournal* journal = nullptr;
  /// Its last entries count as committed, so the logs are as those entries leave them.
  offline::ShardToCopy content;
  /// The mark is empty if the journal has lost entries.
  cluster::ReplicaMark mark;
  raft::Membership latest_members;  ///< As of its last entry.
  std::uint64_t bytes = 0;
  bool has_damage = false;  ///< Some of its records are known to be unreadable.

  raft::Position last() const { return {content.position.term, content.position.last}; }
  /// Whether it has the effects of all entries up to its last.
  bool is_whole() const { return !mark.is_copying && !latest_members.voters.empty(); }
};

class StoredNode {
 public:
  /// `files` are named `journal/NUMBER/FILE`. `name` is for messages.
  StoredNode(std::string name, const offline::SourceFiles& files, std::uint32_t shards);

  const std::string& name() const { return name_; }
  /// Returns null if the node has nothing of that shard.
  const StoredReplica* find(ShardId shard) const;
  /// One sentence for each damage that opening the journals has found.
  const std::vector<std::string>& damages() const { return damages_; }

 private:
  void add_replicas(offline::SourceJournal& source, std::uint32_t shards);

  std::string name_;
  std::vector<std::unique_ptr<offline::SourceJournal>> journals_;
  std::map<ShardId, StoredReplica> replicas_;
  std::vector<std::string> damages_;
};

}  // namespace braid::cli
