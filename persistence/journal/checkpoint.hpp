// Braid, Apache-2.0.
//
// A checkpoint: the whole table of partitions as of one position in the journal, so that a start reads it and then only
// what comes behind that position. Two are kept; each is complete in itself, the index of files without a footer
// included.
//
// It is encoded in slices while the journal goes on. Batches behind the position are left out of every slice. What else
// happened since (a log start, a drop, a replaced suffix) is in the slices that came later; replay does it once more,
// to the same end. So a checkpoint counts only when everything that had happened by its last slice is on the disk.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "persistence/journal/producer_codec.hpp"
#include "persistence/journal/store.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {

/// Of the checkpoints that are written; older ones are read.
inline constexpr std::uint32_t kCheckpointVersion = 5;

struct CheckpointHead {
  std::uint32_t version = kCheckpointVersion;
  std::uint64_t sequence = 0;
  Writer::Position position;  ///< file 0 does not occur; offset 0: the file's beginning
  ShardPositions shards{};    ///< at that position
};

class CheckpointEncoder {
 public:
  /// Everything before the position is on the disk; no file gets its footer until the last slice is there.
  /// The checkpoint before would have recovery replay the files from `first_needed` on. These are named even when they
  /// are dead, or a start would remove them.
  CheckpointEncoder(const Store&, const CheckpointHead&, std::uint32_t first_needed);

  /// About a millisecond's work, and the next piece of the checkpoint, which may be empty.
  Bytes next();
  bool ended() const { return ended_; }
  /// Files that it does not name, because nothing lives in them and no recovery will replay them.
  const std::vector<std::uint32_t>& dead_files() const { return dead_files_; }

 private:
  struct Part {
    std::size_t segment, batches;
  };
  /// How much of a file lies before the position.
  std::uint32_t end_of(const FileInfo&) const;
  void encode_row(const Row&, ByteWriter& out);
  Bytes next_of_row();

  const Store& store_;
  CheckpointHead head_;
  std::vector<std::uint32_t> files_, dead_files_;
  std::size_t next_file_ = 0;
  std::uint32_t next_row_ = 0;
  std::uint32_t checksum_ = 0;
  bool begun_ = false, ended_ = false;
  std::vector<Part> parts_;  ///< of the row that is encoded
  /// Of a row that has too many for one slice. They come before `rest_of_row_`, and that before the next row.
  std::optional<ProducerEncoder> producers_;
  std::deque<Bytes> rest_of_row_;
};

/// Fills an empty store; false if the bytes are damaged, and then the store must be thrown away.
bool decode_checkpoint(const Bytes&, Store&, CheckpointHead&);
/// Only looks at checksum and head.
std::optional<CheckpointHead> decode_checkpoint_head(const Bytes&);

/// Behind the deletion of a large topic earlier versions ended each checkpoint between two rows, on all nodes alike,
/// and reclaimed files under it. It cannot be used, but it says which files had not gone.
struct CutCheckpoint {
  CheckpointHead head;
  std::map<std::uint32_t, std::uint32_t> file_ends;  ///< by id
};
/// Nothing if it is whole, or damaged in another way.
std::optional<CutCheckpoint> decode_cut_checkpoint(const Bytes&, Disk&, const JournalOptions&);

}  // namespace braid::journal
