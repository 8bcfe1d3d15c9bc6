// Braid, Apache-2.0.
//
// A batch that cannot be read is asked of all other replicas of its shard, and written in its place. Nothing is given
// up for that and Raft knows nothing of it, so a leader does it as a follower does, and all replicas may at once.
//
// It takes the very same batch: committed here and there, as it was first written, and as the index here describes it.
// Other damage is *beyond patching*, and costs the log from there on (`ShardReplica::repair`).
#pragma once

#include <map>
#include <set>

#include "cluster/wire/parcel.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::cluster {

class Lane;
class ShardReplica;

/// One for a lane.
class Patcher {
 public:
  explicit Patcher(Lane& lane) : lane_(lane) {}

  /// For what a start has met: it could not learn the batch's producer, and a patch would not tell it.
  void rule_out(const DamagedRange& range) { ruled_out_.insert(key_of(range)); }
  bool is_ruled_out(const DamagedRange& range) const { return ruled_out_.contains(key_of(range)); }
  /// That, or the last try has failed. It is tried again all the same, now and then.
  bool is_beyond_patching(const DamagedRange& range) const;

  /// Unless that is under way, or has failed a moment ago.
  void patch(ShardReplica& replica, const DamagedRange& range);
  /// The same ahead of the others, for a resident. `then` comes whatever the outcome, perhaps within the call.
  void patch_now(ShardReplica& replica, const DamagedRange& range, std::function<void()> then);
  void hear(NodeId from, const Patch& patch);
  void tick();
  /// Ends all waiting.
  void stop();

  /// The other side.
  static void answer(ShardReplica& replica, raft::ReplicaId to, const LogRange& wanted);

 private:
  /// With the last offset: the first may be a log's start, and move.
  using Key = std::pair<PartitionId, Offset>;
  struct Job {
    ShardReplica& replica;
    DamagedRange range;
    bool is_begun = false, is_at_disk = false;
    std::uint32_t ticks = 0;
    BatchPlace place{};
    std::set<NodeId> lacking{};
    Bytes batch{};
    std::vector<std::function<void()>> waiting{};
  };

  static Key key_of(const DamagedRange& range) { return {range.partition, range.last}; }
  void begin_next();
  /// Looks the batch up anew, then asks for it or writes it.
  void go_on(Job& job);
  void ask(Job& job);
  void write(Job& job);
  /// At the disk only its readers' wait ends, and the journal's answer ends it again.
  void end(Job& job, bool is_patched);

  Lane& lane_;
  std::map<Key, Job> jobs_;  ///< none goes while it is at the disk
  std::map<Key, std::int64_t> hopeless_until_ms_;
  std::set<Key> ruled_out_;
  bool is_stopped_ = false;
};

}  // namespace braid::cluster
