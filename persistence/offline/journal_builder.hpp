// Braid, Apache-2.0.
//
// Writes the journals of a new data directory from shards that lie in the journals of several nodes.
//
// The logs keep their offsets, producers, transactions and times of arrival. Batches are copied in the order in which
// they lie in their source, so reads are mostly sequential, and a batch that several logs share stays shared.
#pragma once

#include "persistence/offline/blocking_disk.hpp"
#include "persistence/offline/source_journal.hpp"

namespace braid::offline {

struct LogToCopy {
  PartitionId partition;
  Offset start, end;
};

struct ShardToCopy {
  ShardPosition position;  ///< Everything up to its last entry counts as committed.
  std::vector<LogToCopy> logs;
};

class JournalBuilder {
 public:
  struct Options {
    std::string directory;  ///< It gets one folder for each journal.
    std::size_t journals = 1;
    JournalOwner owner;
    std::uint64_t file_bytes = 0;
    std::function<void(std::uint64_t bytes)> copied;            ///< Counts a shared batch once for each log.
    std::function<void(ShardId, const DamagedRange&)> skipped;  ///< These records cannot be read from the source.
  };

  static Result<std::unique_ptr<JournalBuilder>, std::string> create(Disk& disk, Options options);

  /// Each shard may be copied only once.
  Outcome<std::string> copy(SourceJournal& source, std::span<const ShardToCopy> shards);
  /// Makes everything durable.
  Outcome<std::string> finish();

 private:
  struct Cursor;

  JournalBuilder(Disk& disk, Options options) : disk_(disk), options_(std::move(options)) {}
  Journal& journal_of(ShardId shard) const { return *journals_[shard.value % journals_.size()]; }
  Outcome<std::string> outcome() const;
  AppendDone note_failure();

  void begin_shard(SourceJournal& source, const ShardToCopy& shard);
  /// Returns false, and finishes the log, if it has no further batch.
  bool find_next_batch(SourceJournal& source, Cursor& log);
  void copy_until(SourceJournal& source, Cursor& log, Offset limit);
  void copy_shared_batch(SourceJournal& source, std::span<Cursor* const> logs);
  /// Writes a batch without records, which keeps the offsets before `end` in use.
  void fill_until(Cursor& log, Offset end);
  void write(ShardId shard, ShardBatch batch);

  BlockingDisk disk_;
  const Options options_;
  std::vector<std::unique_ptr<Journal>> journals_;
  std::uint64_t unwritten_bytes_ = 0;
  std::string failure_;
};

}  // namespace braid::offline
