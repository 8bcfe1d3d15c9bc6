// Braid, Apache-2.0.
//
// The tiered partitions of one loop: their manifests, and all that changes them. README.md has the rules; the sources
// are by subject.
#pragma once

#include <set>

#include "actors/log/cold_logs.hpp"
#include "actors/log/services.hpp"
#include "actors/log/state_log.hpp"
#include "actors/tier/archive.hpp"
#include "objects/ahead_object.hpp"
#include "objects/description.hpp"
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

  Tier(caf::actor_config& config, Loop& loop, LogServices& own, Archive& archive);
  const char* name() const override { return "tier"; }
  void on_exit() override;

  bool is_loaded() const override { return is_loaded_; }
  void when_loaded(Then then) override { is_loaded_ ? then() : when_loaded_.push_back(std::move(then)); }
  bool has(PartitionId partition) const override { return logs_.contains(partition); }
  Offset log_start(PartitionId partition, Offset local_start) const override;
  std::optional<Offset> tiered_end(PartitionId partition) const override;
  Timestamp max_timestamp(PartitionId partition) const override;
  void read(const ReadRequest& request, std::function<void(ColdBatches)> reply) override;
  void batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                           std::function<void(Errc, std::optional<Offset>)> reply) override;
  void delete_before(PartitionId partition, Offset before, Then reply) override;
  void note_appended(PartitionId partition, std::size_t bytes) override;
  void when_stored(PartitionId partition, Offset end, AppendDone reply) override;
  TierFigures figures() const override { return archive_.figures(loop().now_ms()); }

  // tier_upkeep.cpp: for the keeper, a check and a restore, which come by `ask_tier`.
  struct Described {
    TopicRef topic;
    PartitionIndex index;
    objects::Description::Partition partition;
  };
  /// Some from `first` on; none at the end.
  std::vector<Described> describe_from(PartitionId first) const;
  /// All that partitions with `storage=object` have now is to be in objects of their own; whether it is.
  void flush();
  bool is_flushed() const;
  /// The keys of some of a shard's records behind `after`, with their objects.
  struct Named {
    std::string record;
    Extent extent;
    bool is_live;
  };
  std::vector<Named> list_named(ShardId shard, const std::string& after) const;
  /// `then` runs only if this node still led the shard at the call.
  void confirm_term(ShardId shard, Then then);
  /// The first offsets of that object which the log needs, and neither its manifest nor the disks have.
  struct Hole {
    Offset first, end;
  };
  std::optional<Hole> find_hole(const objects::ObjectName& name) const;
  /// The partition's log is the objects, of which these are some. False: it has records of its own.
  bool inherit(PartitionId partition, Offset start, Offset end, const std::vector<Extent>& extents, Then then);
  /// Puts the object into its manifest, or takes it out and leaves it where it is.
  void relist(const Extent& extent, bool is_listed, Then then);

  /// Nothing until the cluster has tiered anything.
  const std::optional<objects::Folder>& folder() const { return folder_; }
  std::string store_of(const Topic& topic) const { return archive_.store_of(topic); }

  LogServices& services;

 protected:
  behavior_type make_behavior() override;

 private:
  struct Log {
    ShardId shard;
    Offset start{0};  ///< as the manifest says: what lies before it is deleted
    objects::Extents extents;
    std::uint64_t waiting_bytes = 0;     ///< that are in no object, about
    std::int64_t waiting_since_ms = -1;  ///< -1: nothing is known to
    Offset flush_to{0}, ahead_end{0};
    bool is_measured = false;   ///< `waiting_bytes` has what was there before the tier began
    bool is_uploading = false;  ///< or in line for it
    bool is_moving = false;     ///< its start, by retention
  };
  struct Manifest {
    StateLog log;
    std::map<std::string, std::string> records = {};  ///< as they are durable
    std::size_t repeating = 0;                        ///< changes that the log may have, and `records` has not
  };
  /// An object that is in no log, or not yet.
  struct Loose {
    ShardId shard;
    Extent extent;
    std::int64_t stays_until_ms;
  };
  struct Waiter {
    PartitionId partition;
    Offset end;
    std::int64_t since_ms;
    AppendDone done;
  };
  /// What is on its way to one store.
  struct Line {
    std::deque<PartitionId> due;
    std::size_t uploads = 0;
    std::deque<Waiter> waiters;
    bool is_writing_ahead = false;
    Backoff ahead_backoff{{.first_ms = 50, .longest_ms = 5000}};
  };
  struct Upload;
  struct Ahead;
  using UploadRef = std::shared_ptr<Upload>;
  using AheadRef = std::shared_ptr<Ahead>;

  // tier.cpp
  void follow(const DirectoryChange& change);
  void take_in(const Topic& topic);
  void take_in_from(std::size_t place);
  void sweep_later();
  void sweep_from(PartitionId first, Archive::Holdings holdings);
  Log* find_log(PartitionId partition);
  const Log* find_log(PartitionId partition) const;
  std::optional<PartitionId> partition_of(const objects::ObjectName& name) const;
  std::string topic_name(const TopicId& id) const;
  Offset local_start(PartitionId partition, const Log& log) const;
  /// Up to where nothing of the disks' part is missing in the store.
  Offset uploaded_end(PartitionId partition, const Log& log) const;
  void later(std::int64_t delay_ms, Then then);
  /// A function for any thread that has `then` run here, once. So no thread ever owns what belongs to the loop.
  Then from_outside(Then then);
  /// `work` blocks, and owns what it touches.
  void aside(Archive::Work kind, std::function<bool()> work, std::function<void(bool)> then);

  // tier_manifest.cpp
  void open_manifests(const Topic& topic);
  void load_manifest(std::vector<ShardId> shards);
  /// In force when durable, and tried until then.
  void change(ShardId shard, std::vector<StateChange> changes, Then then);
  void apply(ShardId shard, const Bytes& key, const std::optional<Bytes>& value);
  void snapshot_if_due(Manifest& manifest);
  std::int64_t after_late_requests_ms() const { return loop().now_ms() + 3 * archive_.settings.timeout_ms; }

  // tier_retention.cpp
  void retain(PartitionId partition, Log& log, const Topic* topic);
  Offset retention_start(PartitionId partition, const Log& log, const TopicSettings& settings) const;
  /// Objects that end by `loose_until` go.
  void move_start(PartitionId partition, Offset start, Offset loose_until, Then then);
  void trim_disk(PartitionId partition);
  void remove_loose();

  // tier_upload.cpp
  /// Null unless its records go to a store, and may do so now.
  TopicRef topic_to_upload(PartitionId partition) const;
  std::uint64_t object_bytes() const;
  bool is_small(const Extent& extent) const;
  Offset uploadable_end(PartitionId partition, const Log& log) const;
  void consider_upload(PartitionId partition, Log& log);
  void start_uploads(const std::string& store);
  void gather(const UploadRef& upload);
  bool take_read(Upload& upload, const ReadResult& read);
  void announce(const UploadRef& upload);
  void send_object(const UploadRef& upload);
  void enlist(const UploadRef& upload);
  void end_upload(const Upload& upload, bool goes_on);

  // tier_ahead.cpp
  Offset stored_end(PartitionId partition, const Log& log) const;
  void write_ahead_later(const std::string& store, std::int64_t least_ms);
  void gather_ahead(const AheadRef& ahead);
  void send_ahead(const AheadRef& ahead);
  void answer_waiters(Line& line);

  // tier_read.cpp
  PartWish wish_for(const Extent& extent) const;
  /// `then` gets null after a failure and a pause.
  void with_part(const PartWish& wish, std::function<void(const PartRef&)> then);
  void read_ahead(PartitionId partition, const Extent& extent, const PartRef& index, Offset behind,
                  std::uint64_t bytes);

  Archive& archive_;
  std::optional<objects::Folder> folder_;
  std::map<ShardId, Manifest> manifests_;
  std::map<PartitionId, Log> logs_;
  std::map<std::string, Loose> loose_;  ///< by the keys of their records
  std::string removed_until_;           ///< among them
  std::map<std::string, Line> lines_;   ///< by store
  std::map<std::uint64_t, Then> outside_;
  std::uint64_t next_outside_ = 0;
  std::vector<Then> when_loaded_;
  std::size_t loading_ = 0;
  bool is_loaded_ = false, is_sweeping_ = false, is_removing_ = false;
  BudgetShare buffers_, tables_;
};

}  // namespace braid::tier
