// Braid, Apache-2.0.
//
// The coordinator of the groups whose `__consumer_offsets` partitions are in one shard, for one leader epoch. It reads
// these partitions at start, starts an actor per group when somebody joins, and keeps committed offsets: a commit is
// checked by the group, written to the group's partition, and answered when it is durable.
//
// Until a partition has been read its groups are answered with COORDINATOR_LOAD_IN_PROGRESS. A generation that has
// begun is kept there too: its members go on after a restart as if nothing had been.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/groups/group_actor.hpp"
#include "actors/groups/offset_table.hpp"
#include "actors/groups/shares/share_actor.hpp"
#include "actors/log/services.hpp"
#include "actors/log/state_log.hpp"
#include "runtime/pinned.hpp"

namespace braid {

using GroupCoordinatorBase =
    GroupCoordinator::extend<Takes<GroupIdle>, Takes<GroupChanged>, Answers<KeepGroup, GroupError>,
                             Answers<KeepConsumers, GroupError>, Answers<KeepShares, OffsetsCommitted>>;

class GroupCoordinatorActor : public Pinned<GroupCoordinatorBase::base> {
 public:
  GroupCoordinatorActor(caf::actor_config& config, Loop& loop, LogServices& services, ShardId shard);
  const char* name() const override { return "group-coordinator"; }
  /// Its groups have a handle of this actor: none of them would ever be destroyed.
  void on_exit() override {
    groups_.clear();
    shares_.clear();
    by_actor_.clear();
    stop_reading();
    Pinned::on_exit();
  }

 protected:
  behavior_type make_behavior() override;

 private:
  struct Commit;
  struct Listing;
  struct Fetching;
  using Removed = std::function<void(kafka::ErrorCode)>;
  /// A partition of the offsets topic.
  struct Shard {
    enum class State : std::uint8_t { loading, ready, failed };
    State state = State::loading;
    PartitionId partition;
    ShardId shard;  ///< whose journal has the partition
    OffsetTable table;
    std::unique_ptr<StateLog> log;
    std::uint64_t strange_records = 0;  ///< in the log, not of ours
    std::uint64_t old_records = 0;      ///< in the format of older versions
    /// Written and not known to be durable: not in the table yet, in the order of the log.
    std::list<std::shared_ptr<Commit>> in_flight;
    /// By group: keys that a request has taken out of the table, and whose tombstones the disk has refused.
    std::map<std::string, std::set<std::string>> refused;
    /// By group: who waits for the last write of its tombstones that is under way.
    std::map<std::string, std::shared_ptr<std::vector<Removed>>> removing;
    Timer retry, write_again;
    std::optional<std::string> restored;      ///< behind this group those with members may still have no actor
    std::optional<OffsetTable::Place> sweep;  ///< under way, and so far
    bool sweep_again = false;                 ///< something is due that it may have passed
  };
  struct Entry {
    GroupActorHandle actor;
    std::uint64_t sent = 0;  ///< messages, to be compared with what the actor has handled
    GroupChanged is;         ///< as it was told last
  };

  void adopt_partitions();
  void load(Shard& shard);
  void loaded(Shard& shard, Errc error);
  void tell_whether_read();
  void stop_reading();
  /// Of this group; or why there is none to talk to.
  Shard* shard_of(const std::string& group, kafka::ErrorCode& error);
  /// The same for a request that is not for share groups, to which one says `otherwise`.
  Shard* shard_of_unshared(const std::string& group, kafka::ErrorCode& error, kafka::ErrorCode otherwise);
  Entry& open(const std::string& group, Shard& shard);
  Entry* known(const std::string& group);
  /// Of a group with members, also when they are from before a restart and nobody has asked for it yet.
  Entry* occupied(const std::string& group, Shard& shard);
  void restore_groups(Shard& shard);
  void let_go(const std::string& group);
  void ended(const caf::down_msg& down);

  caf::result<JoinedGroup> join(const JoinGroup& request);
  caf::result<SyncedGroup> sync(const SyncGroup& request);
  caf::result<GroupError> heartbeat(const GroupHeartbeat& request);
  caf::result<LeftGroup> leave(const LeaveGroup& request);
  caf::result<OffsetsCommitted> commit(const CommitOffsets& request);
  caf::result<GroupError> check(const CheckFetcher& request);
  caf::result<OffsetsFetched> fetch(const FetchOffsets& request);
  void go_on_fetching(const std::shared_ptr<Fetching>& fetching);
  /// What a fetch is told of an offset, which may be null.
  CommittedOffset as_fetched(const Shard& shard, const std::string& group, const OffsetKey& key,
                             const CommittedOffset* committed, bool stable_only) const;
  caf::result<GroupError> end_pending(const EndPendingOffsets& request);
  void end_some_pending(Shard& shard, const EndPendingOffsets& request, std::shared_ptr<Promise<GroupError>> promise);
  caf::result<ConsumerTold> heartbeat(const ConsumerHeartbeat& request);

  caf::result<GroupError> keep(const KeepGroup& request);
  caf::result<GroupError> keep(const KeepConsumers& request);
  std::vector<StateChange> note_consumers(Shard& shard, const KeepConsumers& request);
  /// Answered when the changes are durable.
  caf::result<GroupError> write(Shard& shard, const std::string& group, std::vector<StateChange> changes);
  caf::result<GroupDescription> describe(const DescribeGroup& request);
  caf::result<ConsumersDescribed> describe(const DescribeConsumers& request);
  caf::result<GroupsListed> list();
  void go_on_listing(const std::shared_ptr<Listing>& listing);
  caf::result<GroupError> remove(const DeleteGroup& request);
  caf::result<OffsetsDeleted> remove_offsets(const DeleteOffsets& request);
  /// Takes offsets out of the table, and of the commits on their way that are earlier; returns the removals.
  std::vector<StateChange> take_offsets(Shard& shard, const std::string& group,
                                        const std::function<bool(const std::string& topic, std::int32_t partition)>&);
  void delete_group(Shard& shard, const std::string& group, Promise<GroupError> promise);

  // coordinator_shares.cpp
  /// group_id_not_found when the name is of another kind of group, or of none and `makes` is false.
  Shard* shard_of_share_group(const std::string& group, kafka::ErrorCode& error, bool makes);
  caf::result<RecordsShared> share_records(const ShareRecords& request);
  caf::result<OffsetsCommitted> keep(const KeepShares& request);
  caf::result<OffsetsCommitted> alter_share_offsets(const CommitOffsets& request);
  caf::result<OffsetsDeleted> remove_offsets(const DeleteShareOffsets& request);
  static bool is_committing(const Shard& shard, const std::string& group);
  void end_shares(const std::string& group);

  std::shared_ptr<Commit> begin_commit(const CommitOffsets& request);
  /// Answered when the tombstones are durable.
  caf::result<OffsetsDeleted> write_removals(Shard& shard, const std::string& group,
                                             std::vector<StateChange> tombstones, OffsetsDeleted answer);
  /// Of what is out of the table already. `answer` comes behind all earlier tombstones of the group, also when there
  /// are none now, and has an error while any of them is refused.
  void write_tombstones(Shard& shard, const std::string& group, const std::vector<StateChange>& tombstones,
                        Removed answer);
  /// Changes of one group, behind those of its tombstones that were refused.
  void append(Shard& shard, const std::string& group, std::vector<StateChange> changes, StateLog::Done answer);
  /// Adds what does the work of these now, and undoes nothing that has come since; returns the keys that it is for.
  static std::vector<std::string> add_refused(const Shard& shard, const std::string& group,
                                              std::vector<StateChange>& to);
  /// All that the table has of a group but its offsets.
  static void add_group_records(const Shard& shard, const std::string& group, std::vector<StateChange>& to);
  void write_refused_later(Shard& shard);
  /// `changes` go before its own, in the same write.
  void store(Shard& shard, std::shared_ptr<Commit> commit, std::vector<StateChange> changes = {});
  void put(Shard& shard, std::vector<StateChange> changes);
  void snapshot(Shard& shard);
  /// The record of a generation that has begun, or of a group that nobody is in any more; nothing when there is nothing
  /// to be kept.
  std::vector<StateChange> note_generation(Shard& shard, const std::string& group, const Generation& generation,
                                           Bytes record);
  void count_memory();
  void topics_changed(const DirectoryChange& change);
  void sweep_all();
  void sweep(Shard& shard);
  void go_on_sweeping(Shard& shard);
  TopicUse use_of(const std::string& group, bool has_members, const std::string& topic);
  /// An offset stays behind its topic until it is swept up; nobody sees it any more.
  bool has_topic(const std::string& topic, const CommittedOffset& committed) const;

  LogServices& services_;
  const ShardId own_shard_;
  ShardLife& life_;
  std::map<std::int32_t, Shard> shards_;  ///< by index of the offsets partition
  std::int32_t partitions_ = 0;           ///< of the whole offsets topic
  DefinedMemory memory_;                  ///< of the tables
  bool is_reading_;                       ///< The node is not ready until it has read its partitions.
  std::unordered_map<std::string, Entry> groups_;
  std::unordered_map<std::string, ShareActorHandle> shares_;
  std::unordered_map<caf::actor_id, std::string> by_actor_;  ///< of both
  Timer next_sweep_;
};

GroupCoordinator spawn_group_coordinator(LogServices& services, ShardId shard);

}  // namespace braid
