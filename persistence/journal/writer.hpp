// Braid, Apache-2.0.
//
// The way of an append to the disk. Entries get their place in the file at once and gather in a group; when the turn
// ends, or the write before it completes, the group goes out as one write, and what was written waits for one sync.
// A write and a sync may be under way together; of each kind there is at most one.
//
//   append -> gathering group -> one write -> written, not synced -> one sync -> done
//                                     `os` is acknowledged here^            ^`sync` here
//
// A failure ends the file. Everything that was not acknowledged fails, and is out of the log again; what a write took
// along with it is answered behind the appends before it, which have theirs when their sync is done. What `os` topics
// were promised is not lost even when a sync fails and the kernel drops the pages: until a sync succeeds the bytes stay
// in the tail cache, and they are written again to the next file. That next file is begun by the next append (or by
// `sync`), so a disk that has recovered is used again without anybody being told; its header says where the file before
// it ends, so what a failed write left there never comes back.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "persistence/journal/store.hpp"

namespace braid::journal {

class Writer {
 public:
  using Callbacks = std::vector<std::pair<AppendDone, Errc>>;

  Writer(Store& store, std::function<void(FileInfo&)> sealable) : store_(store), sealable_(std::move(sealable)) {}

  /// Where recovery ended: the file to go on with, or null; the id after the last; the file that the next one follows.
  /// Each sync is noted in `synced_note`, if there is one.
  void resume(FileInfo* open, std::uint32_t next_id, std::uint32_t last_id, std::uint32_t last_end,
              std::shared_ptr<File> synced_note);

  Errc append(std::uint32_t row, AppendRequest, AppendDone);
  Errc append_shared(const SharedAppendRequest&, AppendDone);
  Errc refusal_to_insist() const;
  /// The log starts that these rows of one shard have now.
  void write_log_starts(std::span<const std::uint32_t> rows, AppendDone);
  /// Without a shard if none has an entry of the partition: then this is not one either.
  void write_drop(PartitionId, std::optional<ShardId>, AppendDone);
  /// Done when everything that was appended so far is on the disk; and, of replicated shards, that it is committed.
  void barrier(AppendDone);

  // Replicated shards, as in journal.hpp: writer_replica.cpp.
  void append_entry(ShardId, const ReplicatedEntry&, AppendDone);
  void append_entries(std::span<const ShardEntry>, const ShardBatch&, AppendDone);
  void write_position(ShardPosition, std::span<const LogCut>, AppendDone);
  void note_commit(ShardId, Term, RaftIndex, Bytes mark);
  void halt() {
    halted_ = true;
    end_commits();
  }
  bool is_halted() const { return halted_; }
  /// Nothing more will be committed: barriers that wait for it fail.
  void end_commits();

  struct Position {
    std::uint32_t file = 0;
    std::uint32_t offset = 0;
  };
  /// An entry on which nothing in the tables depends yet: a new place for batches. `done` when it is on the disk. Says
  /// where it lies. With the body's checksum; `prefix`: of a shared batch, encoded.
  Position write_aside(EntryHeader, std::span<const std::uint8_t> prefix, const Bytes& batch, AppendDone done);
  /// A file that is open takes no more entries, so that what lives there can move on or be written anew.
  void end_file(std::uint32_t file);
  /// The same if most of it is dead.
  void end_sparse_file();
  static bool is_worth_ending(const FileInfo&);
  /// Calls `done` at the end of the turn.
  void answer(AppendDone done, Errc);
  /// Has everything written go to the disk, and tries again what failed before.
  void sync();
  /// See backup_support.hpp.
  void pause() { ++pauses_; }
  void end_pause() {
    if (--pauses_ == 0) schedule_flush();
  }

  /// Where the next entry will lie; everything so far lies before it.
  Position position() const;
  /// Where the appends of a partition begin that have no answer yet; its end if there are none.
  Offset answered_end(std::uint32_t row) const;
  bool idle() const { return groups_.empty() && written_.empty() && !writing_ && !syncing_; }

 private:
  enum class Kind : std::uint8_t { batch, memory, control, barrier };
  struct Pending {
    AppendDone done;
    PartitionId partition;
    Offset base_offset;
    RaftIndex index;  ///< of the entry in its shard; 0 if it has none, or has it with a partition before this one
    ShardId shard;
    std::uint32_t row = PartitionTable::kNone;
    std::uint32_t number = 0;  ///< among the appends of its row: answers come in this order
    std::uint32_t file = 0;
    std::uint32_t position = 0;
    std::uint32_t bytes = 0;
    std::uint16_t set = 1;  ///< the first of so many that are settled together: targets of a shared batch
    Kind kind = Kind::batch;
    EntryKind entry_kind = EntryKind::record_batch;
    bool replaces = false;  ///< part of the log had to go for it
    Offset used_until{0};   ///< behind offsets that stay used even if it fails: it was visible at once
    Durability durability = Durability::sync;
    bool acknowledged = false;    ///< only kept until it is synced
    bool waits_for_sync = false;  ///< written; what was promised, or what its partition has before it, needs a sync
    bool insists = false;

    /// Whatever the disk does.
    bool stays_in_log() const { return acknowledged || insists; }
  };
  struct Group {
    std::uint32_t file = 0;
    std::uint32_t begin = 0;
    std::uint32_t end = 0;
    std::vector<Pending> entries;
  };
  /// What stays in its log, and must be written again.
  struct Salvage {
    std::uint32_t row;
    EntryHeader header;
    Bytes body;
    bool is_of_shard = true;
  };

  /// A barrier that waits for commits.
  struct CommitBarrier {
    std::map<ShardId, RaftIndex> open;  ///< how far these shards have to come
    AppendDone done;
  };

  void sync_barrier(AppendDone);
  void pass_commit_barriers(ShardId);
  void pass_commit_barrier(AppendDone);
  void lay_out_batch(std::span<const ShardEntry>, const ShardBatch&, AppendDone);

  Row* row_of(const Pending&) const;
  /// Gives an append of this row its number.
  static void expect_answer(Row&, Pending&);
  /// An append is settled: from now on its row waits for the next one.
  static void count_answer(Row&, const Pending&);
  FileInfo& file_with_room(std::uint32_t bytes);
  void begin_file();
  void write_shard_table();
  void roll();
  void prepare_spare();
  void create(std::uint32_t id);
  void created(std::uint32_t id, IoResult<std::shared_ptr<File>> result);
  Group& gathering();
  /// An entry about one partition, with its shard's next index if it `is_of_shard`.
  Pending& place(std::uint32_t row, EntryHeader, const Bytes& body, AppendDone, bool is_of_shard = true);
  /// What was placed last is no batch: the file's footer has to tell of it.
  void note_control(Pending&, EntryKind);
  /// Puts an entry at the end of the file's tail, and so of the last group; header.body_length counts the prefix.
  std::uint32_t lay_out(FileInfo&, const EntryHeader&, std::span<const std::uint8_t> prefix, const Bytes& body);
  Errc append_shared_in_memory(const SharedAppendRequest&, std::span<const std::uint32_t> rows, AppendDone);
  /// For a batch in memory that has others before it on their way to the disk: it is answered after them.
  Pending& wait_in_memory(std::uint32_t row, Offset base_offset, bool visible_at_once);
  void settle_one(Pending&, bool waits, Callbacks&);
  void schedule_flush();
  void flush();

  void wrote(Outcome<IoError> outcome);
  void settle(std::vector<Pending>& entries, Callbacks&);
  void start_sync();
  void synced(std::uint32_t file, std::uint32_t position, std::size_t covered, Outcome<IoError> outcome);
  void evict();
  /// Answers all that is due, and these.
  void run(Callbacks);
  /// The same, so many in each turn: one sync may answer tens of thousands of appends. Answers keep their order.
  void run_in_turns(Callbacks);
  void run_some();

  // Failures: writer_failure.cpp.
  struct Failed {
    Pending pending;
    Errc error;
    bool salvaged = false;
  };
  void fail_queue();
  void fail_unsynced();
  void give_up(std::uint32_t file, std::uint32_t end, std::vector<Failed> failed);
  void halt_behind(std::vector<Failed> failed);
  std::vector<Salvage> collect_salvage(std::vector<Failed>&);
  std::optional<Salvage> salvage_of(const Pending&);
  std::optional<Salvage> find_batch_of(const Pending&, const Row&);
  void roll_back(const std::vector<Failed>&);
  void end_files(std::uint32_t file, std::uint32_t end);
  void remove_given_up();

  Store& store_;
  std::function<void(FileInfo&)> sealable_;

  FileInfo* open_ = nullptr;           ///< takes entries
  std::uint32_t shard_table_due_ = 0;  ///< from this position of it on
  std::uint32_t next_id_ = 1;
  std::uint32_t last_id_ = 0;  ///< the file that a new one follows
  std::uint32_t last_end_ = 0;
  struct Spare {
    std::uint32_t id = 0;  ///< 0: none
    std::shared_ptr<File> handle;
  } spare_;  ///< created ahead of its use

  std::shared_ptr<File> synced_note_;
  SharedPrefix shared_;  ///< of the batch that is being appended; here for its room

  std::deque<Group> groups_;  ///< the first may be on its way to the disk, the last takes entries
  std::uint64_t pending_bytes_ = 0;
  bool writing_ = false;
  std::uint32_t pauses_ = 0;
  std::deque<Pending> written_;  ///< since the last sync, in order
  std::uint64_t unsynced_bytes_ = 0;
  std::size_t sync_waiters_ = 0;
  bool syncing_ = false;
  bool sync_wanted_ = false;
  bool write_failed_ = false;  ///< what was not written fails as soon as what was written is settled
  bool sync_failed_ = false;
  std::uint32_t failed_file_ = 0;
  bool salvaging_ = false;
  std::size_t salvaged_ = 0;           ///< entries, by the last failure; 0 when a sync has succeeded since
  bool held_ = false;                  ///< what is left after a failure waits for somebody to ask for something
  std::vector<std::string> given_up_;  ///< files to remove when their content is safe elsewhere
  std::vector<CommitBarrier> commit_barriers_;
  bool has_unwritten_commits_ = false, commits_ended_ = false, halted_ = false;
  bool flush_scheduled_ = false;
  Callbacks answers_;
  std::deque<Callbacks::value_type> due_;  ///< answers that wait for the next turns
};

}  // namespace braid::journal
