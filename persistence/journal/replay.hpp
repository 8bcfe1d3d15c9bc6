// Braid, Apache-2.0.
//
// Applies to the tables what files say happened: the part of recovery that knows what entries and footers mean.
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "persistence/journal/footer.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/scan.hpp"

namespace braid::journal {

class Replay {
 public:
  /// `from_checkpoint`: the tables hold the state before the first file that is replayed. Without it, a partition may
  /// begin anywhere.
  Replay(Store& store, RecoveryReport& report, bool from_checkpoint)
      : store_(store), report_(report), from_checkpoint_(from_checkpoint) {}

  void entry(FileInfo&, std::uint32_t position, const FileScan::Entry&);
  /// False when the directory is impossible; nothing was applied then.
  bool footer(FileInfo&, const FooterTrailer&, const Bytes& directory);
  /// Entries are missing here; what follows tells whose they were.
  void pass_damage() { behind_damage_ = true; }
  /// Of an entry with a damaged body: whether its place is known, so that a repair can bring all that it was.
  bool costs_only_records(const FileScan::Entry&) const;
  /// When everything is applied.
  void finish();

 private:
  /// Whether a damaged batch may have ended a transaction. If that was aborted, the next commit of its producer is
  /// taken for its end, and no repair from this offset on would undo that.
  bool may_be_marker(const EntryHeader&) const;
  /// The shard's log is known to reach so far.
  void expect_index(ShardId, RaftIndex last);
  void count_entry(const ShardEntry&);
  void shard_table(const FileScan::Entry&);
  void shard_position(FileInfo&, const FileScan::Entry&);
  /// Of a replicated shard the entry may be in the tail. Before it is added to its logs.
  void keep_batch(const FileInfo&, std::uint32_t position, const FileScan::Entry&, std::span<const ShardEntry> groups,
                  std::span<const SharedTarget>);
  void log_start(FileInfo&, ShardId, const LogStart&);
  /// Fences the offsets between a log's end and where its next batch begins.
  void expect(Row&, FileInfo&, Offset base_offset, bool gap_before);
  /// Whether the fence around this offset still stands.
  bool is_missing(const Row&, Offset);
  void cut(Row&, Offset end);
  /// A footer leaves out what was cut off since, so the batches behind it were taken for the log's first.
  void take_guess_back(PartitionId, Offset end);
  void batch(FileInfo&, std::uint32_t position, const FileScan::Entry&);
  void shared_batch(FileInfo&, std::uint32_t position, const FileScan::Entry&);
  /// A new place of batches that the log had before.
  void moved(FileInfo&, std::uint32_t position, const FileScan::Entry&);
  void erased(FileInfo&, PartitionId, ShardId, Offset first, Offset last);
  /// Whether the log has something there whose file is there.
  bool has_batch(const Row&, Offset) const;
  /// The row, when these offsets are still in its log.
  Row* find_owner(PartitionId, ShardId, Offset first, Offset last);
  Row& add(FileInfo&, const EntryHeader&, const SharedTarget&, std::uint32_t position);

  Store& store_;
  RecoveryReport& report_;
  bool from_checkpoint_;
  bool behind_damage_ = false;  ///< since the last table of shards
  struct Gap {
    PartitionId partition;
    Offset first, last;
  };
  std::vector<Gap> gaps_;
  /// Without a checkpoint: logs whose beginning nobody told, and where it lies at least. What was there moved on, and
  /// comes later.
  std::unordered_map<PartitionId, Offset> guessed_starts_;
};

}  // namespace braid::journal
