// Braid, Apache-2.0.
//
// The footer of a sealed file: what the file did to each partition, so that recovery need not read its entries, and
// where each partition's batches lie, so that memory need not hold them. See format.hpp for its place in the file.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "persistence/journal/file_table.hpp"
#include "persistence/journal/partition_table.hpp"
#include "persistence/journal/producer_codec.hpp"

namespace braid::journal {

/// The net effect of a file on one partition, in this order: dropped; truncated; erased; batches; log start; producers.
struct DirectoryEntry {
  PartitionId partition;
  ShardId shard;
  bool dropped = false;
  bool gap_before = false;
  bool moved = false;  ///< the batches were in the log before
  Offset log_start{0};
  std::optional<Offset> truncated_to;
  std::optional<std::pair<Offset, Offset>> erased;  ///< the first offset and the last
  std::optional<Segment> segment;
  Offset end{0};    ///< behind the segment's last batch
  Bytes producers;  ///< encoded; empty: none
  /// All that the log has behind this file, encoded; empty: none. Nothing: they are as the files before have left them.
  std::optional<Bytes> transactions;
};

/// Where a partition's batches will lie in the footer.
struct SectionPlace {
  std::uint32_t position = 0;
  std::uint32_t length = 0;  ///< 0: there were none
};
struct Footer {
  std::vector<Bytes> pieces;
  std::uint32_t bytes = 0;             ///< all of them
  std::vector<SectionPlace> sections;  ///< in order of the file's lists
};

/// Makes the footer of a file that is complete and synced, in slices, since the file may have batches of as many
/// partitions as there are. Meanwhile logs may go on: what happens to a partition behind its slice lies in later files
/// and is replayed behind this one. Of the producers' last batches a footer has those that lie in the file; the others
/// come with the files that they lie in.
class FooterBuilder {
 public:
  /// The footer will be written at `position`.
  FooterBuilder(const FileInfo&, const PartitionTable&, std::uint32_t position);

  /// About a millisecond's work; false when there is no more.
  bool step();
  /// Once, when all steps are done.
  Footer finish();

 private:
  /// Returns the bytes of its producers and transactions.
  std::size_t add_list(std::uint32_t number);
  void add_control(const ControlEntry&);
  bool is_about_older_files(const ControlEntry& control) const { return control.kind != EntryKind::log_start; }
  /// `producers`: more of them, behind those in the entry. These pieces are not copied.
  void add_entry(const DirectoryEntry&, const std::vector<Bytes>& producers = {});
  void end_piece(ByteWriter& writer, std::vector<Bytes>& pieces);

  const FileInfo& file_;
  const PartitionTable& partitions_;
  std::uint32_t position_;
  std::size_t next_truncation_ = 0, next_list_ = 0, next_control_ = 0, next_checksum_ = 0;
  std::map<PartitionId, std::size_t> dropped_at_;  ///< the last such control, counted from 1
  std::uint64_t entries_ = 0;
  std::uint32_t directory_bytes_ = 0;
  std::uint32_t checksum_ = 0;
  ByteWriter sections_writer_, directory_writer_;
  std::vector<Bytes> directory_;
  /// Of a list whose partition has too many for one slice. Its entry waits for them, and all else for that.
  std::optional<ProducerEncoder> producers_;
  DirectoryEntry waiting_;
  Footer footer_;
  bool joined_ = false;  ///< the directory's pieces stand behind the sections
};

/// Reads the directory of a file entry by entry. Its checksum was found right.
class DirectoryReader {
 public:
  DirectoryReader(const FooterTrailer&, Bytes directory);

  /// Where the file left them.
  const ShardPositions& shards() const { return shards_; }
  /// False at the end, and when there is something impossible.
  bool next(DirectoryEntry&);
  bool failed() const { return in_.failed(); }

 private:
  FooterTrailer trailer_;
  ByteReader in_;
  ShardPositions shards_;
  std::uint64_t left_ = 0;
};
struct FileDirectory {
  ShardPositions shards;
  std::vector<DirectoryEntry> entries;
};
/// All of it, or nothing when something is impossible.
std::optional<FileDirectory> decode_directory(const FooterTrailer&, const Bytes& directory);

/// Segments are written the same way into directories and checkpoints.
void encode_segment(const Segment&, ByteWriter& out);
bool decode_segment(ByteReader& in, Segment& segment, std::uint32_t format_version);

}  // namespace braid::journal
