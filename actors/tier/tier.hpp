// Braid, Apache-2.0.
//
// The tiered partitions of the shards that one loop leads: their manifests, and all that changes them. README.md has
// the rules; the sources are by subject.
#pragma once

#include <set>

#include "actors/log/cold_logs.hpp"
#include "actors/log/services.hpp"
#include "actors/log/state_log.hpp"
#include "actors/tier/archive.hpp"
#include "actors/tier/tier_calls.hpp"
#include "objects/pack.hpp"
#include "runtime/backoff.hpp"

namespace braid::tier {

using objects::Extent;

class Tier final : public Pinned<caf::event_based_actor>, public ColdLogs {
 public:
  /// To one store.
  static constexpr std::size_t kUploadsAtOnce = 2;
  /// Of a manifest.
  static constexpr std::size_t kChangesAtOnce = 500;
  using Then = std::function<void()>;
  /// It gets false if the shard's epoch has ended first. The change may then be durable or not.
  using Changed = std::function<void(bool)>;

  Tier(caf::actor_config& config, Loop& loop, LogServices& own, Archive& archive);
  const char* name() const override { return "tier"; }
  void on_exit() override;

  bool is_loaded(ShardId shard) const override;
  bool has(PartitionId partition) const override { return logs_.contains(partition); }
  Offset log_start(PartitionId partition, Offset local_start) const override;
  std::optional<Offset> tiered_end(PartitionId partition) const override;
  Timestamp max_timestamp(PartitionId partition) const override;
  bool has_references(PartitionId partition) const override;
  void read(const ReadRequest& request, std::function<void(ColdBatches)> reply) override;
  void batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                           std::function<void(Errc, std::optional<Offset>)> reply) override;
  void delete_before(PartitionId partition, Offset before, AppendDone reply) override;
  void note_appended(PartitionId partition, std::size_t bytes) override;
  void write_ahead(PartitionId partition, AheadWriter writer) override;
  TierFigures figures() const override { return archive_.figures(loop().now_ms()); }

  // tier_manifest.cpp: the steps of a new object, for uploads and for the packer.
  struct Listing : Placed {
    std::vector<Extent> replaced = {};  ///< if any: it is live only if one of these still is
  };
  /// With its first extent, before its first byte is sent. The inventory is to be told when all are enlisted.
  void announce(const Placed& first, const Changed& then);
  void abandon(const Placed& first);
  /// Those whose epoch has ended are left out.
  void enlist(std::span<const Listing> listings, Then then);
  std::uint64_t object_bytes() const;

  // For the threads of this node's archive, which come by `ask_tier`.
  struct Live : Placed {
    std::string topic;
    std::int64_t span_ms = 1;  ///< of the records that may expire together
  };
  /// Those of them that logs of this loop have.
  std::vector<Live> find_live(std::span<const Extent> extents) const;
  const std::map<TopicId, TopicRef>& tiered_topics() const { return tiered_topics_; }
  /// The epoch in the name of an object that is written ahead now. No earlier leader of a shard has used a higher one.
  LeaderEpoch ahead_epoch() const;

  /// Nothing until the cluster has tiered anything.
  const std::optional<objects::Folder>& folder() const { return folder_; }
  std::string store_of(const Topic& topic) const { return archive_.store_of(topic); }

  LogServices& services;

 protected:
  behavior_type make_behavior() override;

 private:
  /// Readers ask again at once.
  static constexpr std::int64_t kPauseAfterFailureMs = 1000;

  struct Log {
    ShardId shard;
    Offset start{0};  ///< as the manifest says: what lies before it is deleted
    objects::Extents extents;
    std::uint64_t waiting_bytes = 0;     ///< that are in no object, about
    std::int64_t waiting_since_ms = -1;  ///< -1: nothing is known to
    Offset flush_to{0};
    std::optional<Offset> ahead_end;  ///< of what was written ahead; nothing: all that was there before may be
    bool has_references = false;
    bool is_marking = false;          ///< that is being changed, or the last of them is looked for
    bool is_ahead_end_exact = false;  ///< right behind the last reference; else records of the disks may lie before it
    bool is_in_round = false;
    bool is_measured = false;  ///< `waiting_bytes` has what was there before the tier began
    bool is_uploading = false;
    bool is_moving = false;  ///< its start, by retention
  };
  struct Manifest {
    enum class State : std::uint8_t { waiting, loading, loaded };
    ShardEpochRef epoch;
    State state = State::waiting;
    std::optional<StateLog> log = {};                ///< There is none until the cluster has tiered anything.
    PartitionId partition = {};                      ///< Of that log.
    std::set<PartitionId> partitions = {};           ///< The keys of its logs in `logs_`.
    std::map<std::uint64_t, Changed> changing = {};  ///< The callbacks of changes that are not durable yet.
    std::uint64_t flush_mark = 0;
    std::vector<objects::SerialName> unflushed = {};  ///< The rounds that were under way when that flush began.
    std::map<std::string, std::string> records = {};  ///< as they are durable
    std::size_t repeating = 0;                        ///< changes that the log may have, and `records` has not
    bool is_damaged = false;                          ///< and so is not written anew, which would hide that
  };
  /// An object that is in no log, or not yet.
  struct Loose {
    ShardId shard;
    Extent extent;
    std::int64_t stays_until_ms;
  };
  /// What is on its way to one store.
  struct Line {
    std::set<PartitionId> due, waiting;         ///< to go now; to go along when one has waited too long
    std::map<PartitionId, std::uint64_t> ripe;  ///< that have enough for a section, and how much
    std::uint64_t ripe_bytes = 0;
    PartitionId last_uploaded, last_ahead;  ///< they take turns
    std::size_t uploads = 0;
    bool is_overdue = false, is_gathering = false;

    std::map<PartitionId, AheadWriter> writers;
    std::size_t writers_room = 0;
    bool is_in_round = false;
    std::optional<objects::SerialName> round_name;  ///< Of the object that is being written ahead.
    std::int64_t writers_since_ms = 0, round_began_ms = 0, paused_until_ms = 0;
    Timer round_timer;
    Backoff ahead_backoff{{.first_ms = 50, .longest_ms = 5000}};
  };
  struct Upload;
  struct Ahead;
  using UploadRef = std::shared_ptr<Upload>;

  // tier.cpp
  void follow(const DirectoryChange& change);
  void note_topic(const TopicRef& topic);
  void note_topics_from(std::size_t place);
  void take_in(const Topic& topic, std::optional<ShardId> only);
  Log& add_log(PartitionId partition, ShardId shard);
  void remove_log(PartitionId partition);
  bool is_used() const { return folder_ || !tiered_topics_.empty(); }
  void sweep_later();
  void sweep_now();
  void sweep_from(PartitionId first, Archive::Holdings holdings);
  Log* find_log(PartitionId partition);
  const Log* find_log(PartitionId partition) const;
  /// Returns null if the epoch has ended.
  Log* find_log(PartitionId partition, const ShardEpochRef& epoch) {
    return epoch->has_ended() ? nullptr : find_log(partition);
  }
  const ShardEpochRef& epoch_of(const Log& log) const { return manifests_.at(log.shard).epoch; }
  std::optional<PartitionId> partition_of(const objects::ObjectName& name) const;
  std::string topic_name(const TopicId& id) const;
  Offset local_start(PartitionId partition, const Log& log) const;
  /// Up to where nothing of the disks' part is missing in the store.
  Offset uploaded_end(PartitionId partition, const Log& log) const;
  /// Its manifest may have lost anything.
  bool is_doubtful(const Log& log) const { return folder_ && manifests_.at(log.shard).is_damaged; }
  void later(std::int64_t delay_ms, Then then);
  /// A function for any thread that has `then` run here, once. So no thread ever owns what belongs to the loop.
  Then from_outside(Then then);
  /// `work` blocks, and owns what it touches.
  void aside(Archive::Work kind, std::function<bool()> work, std::function<void(bool)> then);

  // tier_shards.cpp
  void follow_shard(ShardId shard);
  void attach(ShardId shard);
  void detach(ShardId shard);
  void open_manifest(Manifest& manifest);
  void load_next();
  void load_manifest(const ShardEpochRef& epoch);
  void finish_loading(ShardId shard);
  void note_holds(ShardId shard);
  /// Whether the shard is loaded, and this loop's catalog knows of no later leader.
  bool is_assigned_here(ShardId shard) const;

  // tier_manifest.cpp
  /// The changes apply when they are durable. They are tried until then, or until the epoch ends.
  void change(ShardId shard, const std::vector<StateChange>& changes, Changed then);
  void put_change(const ShardEpochRef& epoch, const std::vector<StateChange>& changes, std::uint64_t number);
  void change_all(const std::map<ShardId, std::vector<StateChange>>& changes, const Then& then);
  void apply(ShardId shard, const Bytes& key, const std::optional<Bytes>& value);
  void write_snapshot(Manifest& manifest);
  std::int64_t after_late_requests_ms() const { return loop().now_ms() + 3 * archive_.settings.timeout_ms; }

  // tier_upkeep.cpp
  /// It is given nothing if the request has to be repeated, perhaps at another leader.
  using Answer = std::function<void(std::optional<TierReply>)>;
  void serve_calls();
  void answer(ShardId shard, const DescribeLogs& request, const Answer& reply);
  void answer(ShardId shard, const FlushAhead& request, const Answer& reply);
  void answer(ShardId shard, const ListNamed& request, const Answer& reply);
  void answer(ShardId shard, const FindUnuploaded& request, const Answer& reply);
  void answer(ShardId shard, const ReadReferences& request, const Answer& reply);
  void answer(ShardId shard, const PassReferences& request, const Answer& reply);
  void answer(ShardId shard, const FindHole& request, const Answer& reply);
  void answer(ShardId shard, const Relist& request, const Answer& reply);
  void answer(ShardId shard, const SetHold& request, const Answer& reply);
  void answer(ShardId shard, const Inherit& request, const Answer& reply);
  void answer(ShardId shard, const FindDescribed& request, const Answer& reply);
  std::optional<Hole> find_hole(const objects::ObjectName& name) const;

  // tier_retention.cpp
  void retain(PartitionId partition, Log& log, const Topic* topic);
  Offset retention_start(PartitionId partition, const Log& log, const TopicSettings& settings) const;
  /// Objects that end by `loose_until` go.
  void move_start(PartitionId partition, Offset start, Offset loose_until, Changed then);
  void trim_disk(PartitionId partition);
  bool has_loose(PartitionId partition) const;
  void remove_loose();

  // tier_upload.cpp
  /// Null unless its records go to a store, and may do so now.
  TopicRef topic_to_upload(PartitionId partition) const;
  std::uint64_t ripe_bytes(const Log& log) const;
  Offset uploadable_end(PartitionId partition, const Log& log) const;
  void consider_upload(PartitionId partition, Log& log);
  void leave_lines(PartitionId partition);
  void start_uploads();
  void gather(const UploadRef& upload);
  bool open_section(Upload& upload);
  bool take_read(Upload& upload, const ReadResult& read);
  void close_section(Upload& upload, bool has_failed);
  void finish_object(const UploadRef& upload);
  void send_object(const UploadRef& upload);
  void enlist_from(const UploadRef& upload, std::size_t first);
  void end_section(const Upload& upload, std::size_t place);
  void end_upload(const Upload& upload, bool has_worked);

  // tier_ahead.cpp
  Offset ahead_end(PartitionId partition, const Log& log) const;
  void mark_references(PartitionId partition, Log& log, bool has_them);
  void plan_round(const std::string& store);
  void begin_round(const std::string& store);
  void take_into_round(Ahead& round, PartitionId partition, AheadWriter writer);
  objects::SerialName name_round(const Ahead& round);
  void end_round(const Ahead& round, bool has_worked);

  // tier_references.cpp
  /// Of the journal, with the batches in the place of references. storage_failed when the first cannot be had.
  void read_local(const ReadRequest& request, std::function<void(ReadResult)> reply);
  void resolve(const ReadRequest& request, const ReadResult& read, std::function<void(ReadResult)> reply);
  /// Brings `ahead_end` down to the end of the last reference; `found`: that of those before `from`.
  void narrow_ahead_end(PartitionId partition, Offset from, Offset found);
  std::uint32_t forgettings(PartitionId partition) const;
  void read_referred(const ReadRequest& request, std::function<void(ColdBatches)> reply);

  // tier_read.cpp
  PartWish wish_for(const Extent& extent) const;
  /// `then` gets null after a failure and a pause.
  void with_part(const PartWish& wish, std::function<void(const PartRef&)> then);
  void read_ahead(PartitionId partition, const Extent& extent, const PartRef& index, Offset behind,
                  std::uint64_t bytes);

  Archive& archive_;
  std::optional<objects::Folder> folder_;
  std::map<TopicId, TopicRef> tiered_topics_;
  std::map<ShardId, Manifest> manifests_;  ///< Of the shards that this loop leads.
  std::map<PartitionId, Log> logs_;
  std::map<std::string, Loose> loose_;  ///< by the keys of their records
  std::string removed_until_;           ///< among them
  std::map<std::string, Line> lines_;   ///< by store
  std::map<std::uint64_t, Then> outside_;
  std::uint64_t next_outside_ = 0, next_change_ = 0;
  Timer sweep_timer_;
  Lifetime reported_loading_;  ///< The node's health shows the loading of manifests, unless this has expired.
  bool knows_topics_ = false, is_sweeping_ = false, is_removing_ = false;
  BudgetShare buffers_, tables_;
};

}  // namespace braid::tier
