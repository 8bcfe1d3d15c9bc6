// Braid, Apache-2.0.
//
// The append-only store of one event loop, shared by all shards and partitions that live there. Thousands of
// partitions make one sequential write stream, and one fdatasync serves everything that waits for it.
//
// Single-threaded: every call and every callback happens on the owning loop. Flushes are pipelined: at most one write
// is in flight; what is appended meanwhile goes with the next. A callback is never run inside the call that took it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"
#include "model/result.hpp"
#include "model/types.hpp"
#include "persistence/disk.hpp"
#include "persistence/journal/damaged_range.hpp"
#include "persistence/journal/producer_state.hpp"

namespace braid {

/// Whose a journal is. Each file says so, and one of anybody else stops the start.
struct JournalOwner {
  std::uint32_t cluster = 0;  ///< CRC32C of the cluster's id
  std::uint64_t node = 0;     ///< made by chance with the node's first file; 0: nobody

  bool operator==(const JournalOwner&) const = default;
};

struct JournalOptions {
  std::string directory{};
  JournalOwner owner{};
  Term term{1};  ///< of the entries that are written from now on: in a quorum of one each start is an election
  bool is_in_cluster = false;  ///< else all that it has of replicated shards is committed, and they are its own again
  std::uint64_t file_bytes = 256ull << 20;
  std::uint64_t tail_cache_bytes = 64ull << 20;
  std::uint64_t max_pending_bytes = 256ull << 20;  ///< appended and not yet written; past it appends are refused
  std::uint64_t memory_bytes = 256ull << 20;       ///< batches with durability memory; past it the oldest go
  std::uint64_t index_cache_bytes = 16ull << 20;   ///< indexes of sealed files that were read lately
  /// Told of each write, sync or read that the disk refused, on the loop: for the log.
  std::function<void(const IoError&)> disk_refused{};
};

/// What the journal knows of one partition.
struct LogState {
  Offset log_start{0};
  Offset end{0};  ///< offset that the next record gets
  Timestamp max_timestamp{-1};
  std::uint64_t bytes = 0;  ///< live bytes, approximately: batches of dropped prefixes are gone from it
  Offset disk_end{0};       ///< what lies behind it is in memory only
  ShardId shard{};
};

/// What the journal knows of one shard's log, whose entries count from 1. Its tail lies behind `committed`.
struct ShardPosition {
  ShardId shard;
  Term term{0};            ///< of the last entry
  RaftIndex first{1};      ///< from here on the log is whole; before it there is only state
  RaftIndex committed{0};  ///< on the disk; of a replicated shard on a majority's, and applied
  RaftIndex last{0};
  Term committed_term{0};  ///< these two of a replicated shard only
  Bytes mark{};            ///< what its replica remembers beside the log: identity, vote, members. Not empty

  bool operator==(const ShardPosition&) const = default;
};

struct LogStart {
  PartitionId partition;
  Offset offset;
};

/// A log is to end at `end`; with -1 it goes altogether.
struct LogCut {
  PartitionId partition;
  Offset end;
};

namespace journal {
/// As many as a catalog may have.
inline constexpr std::uint32_t kMaxShards = 4096;

/// An entry's place in the log of a shard.
struct ShardEntry {
  ShardId shard;
  Term term{0};  ///< below 2^32
  RaftIndex index{0};

  bool is_possible() const { return shard.value < kMaxShards && index.value != 0 && index.value < INT64_MAX; }
};
}  // namespace journal

/// A record batch for logs of one shard, each of which says where it goes.
struct ShardBatch {
  struct Target {
    PartitionId partition;
    Offset base_offset;
  };
  std::vector<Target> targets;  ///< 1 to 256
  Bytes batch;
  std::int32_t last_offset_delta = 0;
  Timestamp max_timestamp{-1};
  Timestamp arrived{-1};
};
/// Of a shard whose indexes Raft gives out. What is no batch the journal keeps without looking into it; it is not
/// empty.
struct ReplicatedEntry {
  Term term;
  RaftIndex index;
  std::variant<Bytes, ShardBatch> content;
  std::vector<LogCut> gaps{};  ///< from `take_tail`: where its logs ended on the disk, if that was before it
  std::uint32_t sharers = 1;   ///< from `take_tail`: shards whose entries have the very bytes of its batch
  std::uint64_t place = 0;     ///< from `take_tail`: of its batch; grows along the journal
};

struct AppendRequest {
  PartitionId partition;
  ShardId shard{};
  Bytes batch;         ///< a whole record batch, base offset and leader epoch stamped already
  Offset base_offset;  ///< must be the partition's end, or less to replace a suffix (Raft; failed appends)
  Offset last_offset;
  Timestamp max_timestamp{-1};
  Timestamp arrived{-1};  ///< retention counts from here when the records' own time is earlier; -1: unknown
  Durability durability = Durability::sync;
  /// Readers get it now, not when it is as durable as asked. So after a failure its offsets stay used, with nothing
  /// there, and in memory it is not among what goes past `memory_bytes`: the caller has to bound it.
  bool visible_at_once = false;
  /// For small notes that what follows depends on. Like a log start it is never refused for load and never taken back:
  /// after an error it is written as soon as the disk takes anything, before all that came behind it. The caller has to
  /// bound it (`refusal_to_insist`), and to ask for it with every append to that log.
  bool insists = false;
};
/// One batch for the ends of several logs: a message that is routed to many queues is stored once. Its bytes are the
/// same for all and not written to, so whoever reads these logs asks for the base offsets beside the batches.
struct SharedAppendRequest {
  struct Target {
    PartitionId partition;
    Offset base_offset{0};  ///< filled in
  };
  ShardId shard;  ///< of all targets that are no queues: a queue's log has its shard in its id
  Bytes batch;
  std::span<Target> targets;  ///< 1 to max_targets, without repetitions
  std::int32_t last_offset_delta = 0;
  Timestamp max_timestamp{-1};
  Timestamp arrived{-1};
  Durability durability = Durability::sync;
  bool visible_at_once = false;  ///< as above

  static constexpr std::size_t max_targets = 256;
};
/// Other bytes for a part of a log that has long been on the disk: what key compaction has left of it.
struct RewriteRequest {
  PartitionId partition;
  Offset first, last;  ///< from the beginning of a batch in the log to the end of one, less than 2^31 offsets
  Bytes batch;         ///< a whole record batch that stands for all of them, as its header says; empty: nothing is left
  Timestamp max_timestamp{-1};
};
/// Errc::none when the batch is as durable as asked; storage_failed when it was not written and is out of the log
/// again (with everything behind it in that partition); unknown_outcome after a failed sync (out of the log too, but
/// a restart may find it).
using AppendDone = std::function<void(Errc)>;

/// Whom a read is for.
class ReadAsker {
 public:
  virtual bool has_gone() const = 0;

 protected:
  ~ReadAsker() = default;
};

struct ReadRequest {
  PartitionId partition;
  Offset from;   ///< the batch that contains it comes first
  Offset limit;  ///< no batch that begins at or behind it (the high watermark)
  std::uint32_t max_bytes = 1 << 20;
  bool at_least_one = true;        ///< the first batch comes whole even if it is larger than max_bytes (KIP-74)
  bool with_base_offsets = false;  ///< fill in ReadResult::base_offsets; shared batches do not bear their offsets
  /// The read's callback must keep it. Once it has gone the disk is not asked: the read ends with what it has, or as
  /// `overloaded`.
  const ReadAsker* asker = nullptr;
};
struct ReadResult {
  Errc error = Errc::none;     ///< none, offset_out_of_range, damaged, storage_failed
  Offset readable_from{-1};    ///< after `damaged` and `storage_failed`: where to go on behind what cannot be read
  std::vector<Bytes> batches;  ///< whole batches in order; neighbours on disk may come as one slice
  std::size_t bytes = 0;
  std::vector<Offset> base_offsets;  ///< of the batches, if asked for
};

/// A batch as the index of its log has it.
struct BatchPlace {
  Offset base_offset, last_offset;
  Timestamp max_timestamp;
  std::uint32_t bytes = 0;
  /// Grows along the journal, and is the same in all logs that share the batch. 0: it is in memory only.
  std::uint64_t place = 0;
};

/// Entries of a shard that later ones prove to have been there.
struct LostEntries {
  ShardId shard;
  RaftIndex first, last;

  bool operator==(const LostEntries&) const = default;
};

struct RecoveryReport {
  std::uint64_t files = 0, entries_scanned = 0, bytes_scanned = 0, torn_bytes = 0;
  /// One sentence each: file, position, partitions fenced. Where it cannot be told whose records were there, this is
  /// all that will ever be said; the rest is in Journal::damaged_ranges too, as long as it is in the log.
  std::vector<std::string> damages;
  std::vector<std::size_t> with_ranges;  ///< that rest: places in `damages`, ascending
  std::vector<LostEntries> lost;         ///< with these damages
  bool is_whole = true;                  ///< every entry is there, though batches in them may be damaged
  std::uint64_t took_us = 0;             ///< filled in by who opens the journal and has a clock

  void add_damage(std::string text, bool has_ranges) {
    if (has_ranges) with_ranges.push_back(damages.size());
    damages.push_back(std::move(text));
  }
};

class Journal {
 public:
  virtual ~Journal() = default;

  /// Opens or creates; blocks while it recovers.
  static Result<std::unique_ptr<Journal>, std::string> open(Disk& disk, JournalOptions options,
                                                            RecoveryReport* report = nullptr);
  /// What the newest file in this directory says that names one; blocks.
  static std::optional<JournalOwner> find_owner(Disk& disk, const std::string& directory);

  virtual ShardPosition shard_position(ShardId) const = 0;

  /// A partition is known from its first append or from `create`. Idle partitions cost a table row and no file.
  virtual void create(PartitionId, ShardId) = 0;
  virtual bool knows(PartitionId) const = 0;
  virtual LogState state(PartitionId) const = 0;
  /// Where the appends begin that have no answer yet; the end if there are none.
  virtual Offset answered_end(PartitionId) const = 0;
  virtual std::vector<PartitionId> partitions() const = 0;
  /// The same a slice at a time, since there may be a million: adds about `count` to `to`, from `cursor` on (0 at
  /// first), and moves it. False at the end. What is made or dropped meanwhile may be missed.
  virtual bool next_partitions(std::uint32_t& cursor, std::uint32_t count, std::vector<PartitionId>& to) const = 0;

  /// Takes the batch into the log (state().end moves at once) and calls `done` when it is durable or has failed.
  /// Completions of one partition come in append order. Durability::memory never reaches the disk.
  /// Refuses at once, with a return value other than none, when max_pending_bytes is reached or the disk is failing.
  virtual Errc append(AppendRequest, AppendDone done) = 0;
  /// Why nothing should be begun now that takes appends which insist, or none. overloaded: max_pending_bytes is
  /// reached. storage_failed: much that the disk has refused is kept, until a sync succeeds.
  virtual Errc refusal_to_insist() const = 0;

  /// The same for several partitions at once; all of them get the batch, or none. One completion, in the order of the
  /// appends of each of the partitions.
  virtual Errc append_shared(const SharedAppendRequest&, AppendDone done) = 0;

  /// Calls `done` at once when everything asked for is in memory, later otherwise.
  virtual void read(ReadRequest, std::function<void(ReadResult)> done) = 0;

  /// Where to look for the first record at or behind `from` with a timestamp >= `at`: base offset of the first batch
  /// that reaches `from` and whose maximum timestamp is >= `at`; nothing if there is none.
  virtual void batch_for_timestamp(PartitionId, Offset from, Timestamp at,
                                   std::function<void(Errc, std::optional<Offset>)> done) = 0;
  /// Base offset of the batch that holds the largest timestamp.
  virtual std::optional<Offset> batch_of_max_timestamp(PartitionId) const = 0;

  /// Moves the log start forward (delete-records, retention), at record granularity. In force at once; durable when
  /// `done` says so, and after an error as soon as the disk takes it.
  Errc set_log_start(PartitionId partition, Offset offset, AppendDone done) {
    const LogStart start{partition, offset};
    return set_log_starts({&start, 1}, std::move(done));
  }
  /// The same for partitions of one shard, in one entry; all of them, or none.
  virtual Errc set_log_starts(std::span<const LogStart>, AppendDone done) = 0;
  /// Forgets a deleted topic's partition. In force at once; durable as above.
  virtual Errc drop(PartitionId, AppendDone done) = 0;
  /// What lies before it takes no more appends and can be written anew. With `soon` the open file ends, so that the
  /// next answer reaches further. Who asks may go by the batches that are read from now on: no others are made of them
  /// but by `rewrite`.
  virtual Offset rewritable_end(PartitionId, bool soon) = 0;
  /// Puts other bytes in the place of a part of the log that lies before `rewritable_end`. In force and durable when
  /// `done` says Errc::none: readers see the old part until then. Start, end and producers of the log stay.
  /// offset_out_of_range: the log has changed there; overloaded: something there is on its way to another place, try
  /// again later.
  virtual Errc rewrite(RewriteRequest, AppendDone done) = 0;
  /// New log start that time (`now` - retention_ms) and size ask for; -1 disables either. At least the newest batch
  /// stays for size; time may empty the log. Granularity: a file's share of the partition, a batch in the open file.
  virtual Offset retention_start(PartitionId, Timestamp now, std::int64_t retention_ms,
                                 std::int64_t retention_bytes) const = 0;
  /// The bytes that a log has for certain, which is what `retention_start` counts. LogState::bytes has an estimate
  /// beside them for what is left where a sealed file's share was cut; this call has that looked up, soon.
  virtual std::uint64_t weigh(PartitionId) = 0;
  /// What is known to be damaged and still between the start and the end of its log, at most so many. From
  /// recovery, and from reads that met it; grows with reads and shrinks as log starts move and partitions go.
  virtual std::vector<DamagedRange> damaged_ranges(std::size_t most = max_damaged_ranges) const = 0;
  static constexpr std::size_t max_damaged_ranges = 1000;
  /// Has space come back: what lives in files that are mostly dead moves to the open one, at most `move_bytes` until
  /// the next call, and files in which nothing is live any more are removed.
  virtual void reclaim(std::uint64_t move_bytes) = 0;

  /// Idempotent producers of a partition; kept with the log, survives a restart.
  virtual ProducerStates& producers(PartitionId) = 0;
  /// Their transactions; null when it has no producers. Not to be kept.
  virtual TransactionIndex* transactions(PartitionId) = 0;
  /// Forgets producers of a partition that have been idle for longer than `idle_ms`, if it has any: in the next turns.
  /// Then those idle longest, until no more than `most` are left.
  virtual void expire_producers(PartitionId, Timestamp now, std::int64_t idle_ms, std::size_t most = SIZE_MAX) = 0;

  // Replicated shards (README.md). A shard is one from its first `write_position` on. What the calls above write of it
  // is the node's own affair then, and has no index. These refuse nothing: who calls them bounds what is on its way.

  /// The entries behind `committed` that recovery has read, once. Fewer than the position says, if some are damaged.
  virtual std::vector<ReplicatedEntry> take_tail(ShardId) = 0;
  /// The shard's next entry; with index 0 a batch that was copied from another replica. A batch may leave a gap or
  /// replace a suffix, but not begin before a log's start. `done` when it is on the disk, in the order of the calls.
  virtual void append_entry(ShardId, const ReplicatedEntry&, AppendDone done) = 0;
  /// The next entries of several shards, written as one. All targets are queues of these, and each shard has some.
  virtual void append_entries(std::span<const journal::ShardEntry>, const ShardBatch&, AppendDone done) = 0;
  /// Where the shard's log stands from now on, and what is taken out of its partitions for that: all or nothing.
  virtual void write_position(ShardPosition, std::span<const LogCut>, AppendDone done) = 0;
  /// With the mark as of that entry, or an empty one if that is as it was. It gets to the disk some time.
  virtual void note_commit(ShardId, Term, RaftIndex, Bytes mark) = 0;
  /// As `set_log_start`, but past the end too, which then moves along.
  virtual void advance_start(ShardId, LogStart) = 0;
  virtual std::vector<PartitionId> partitions_of(ShardId) const = 0;
  /// Up to `most` batches, from the one that has `from` on, without reading them; perhaps within this call. None at the
  /// log's end, and where only a read can tell what is wrong.
  virtual void list_batches(PartitionId, Offset from, std::size_t most,
                            std::function<void(std::vector<BatchPlace>)> done) = 0;
  /// Puts another replica's bytes in the place of a committed batch that cannot be read, as `rewrite` would; it is not
  /// damaged then. overloaded also until its file is sealed, which this brings about.
  virtual Errc patch(PartitionId, const BatchPlace&, Bytes batch, AppendDone done) = 0;
  /// The disk has refused an entry, and only Raft may take one back: the journal writes nothing until it is opened
  /// anew.
  virtual bool is_halted() const = 0;

  /// Syncs what `os` topics have written.
  virtual void sync() = 0;
  /// Writes the table of partitions, so that the next start scans only what comes behind it.
  virtual void checkpoint(std::function<void(Errc)> done) = 0;
  /// Waits for everything in flight, syncs, checkpoints. For shutdown; `done` runs on the loop.
  virtual void close(std::function<void(Errc)> done) = 0;

  struct Statistics {
    std::uint64_t appends = 0, appended_bytes = 0, writes = 0, syncs = 0, tail_hits = 0, disk_reads = 0, files = 0,
                  disk_bytes = 0, memory_bytes = 0;
    std::uint64_t failed_writes = 0, failed_syncs = 0, failed_reads = 0;  ///< refused by the disk
    std::uint64_t moved_bytes = 0;                                        ///< written once more so that files could go
    std::uint64_t checkpoint_bytes = 0;  ///< size of the newest: the next one takes as much room before one goes
    std::uint64_t dead_files = 0;        ///< nothing lives in them, and `reclaim` is going to remove them
  };
  virtual Statistics statistics() const = 0;
};

}  // namespace braid
