// Braid, Apache-2.0.
//
// What the journal writes, byte by byte. All integers are big-endian, as in record batches.
//
// A journal is a chain of files `0000000000000007.journal` (the id in hexadecimal, growing, never reused):
//
//     0   file header, 64 bytes       magic, version, id, owner; which file came before, and where that one ends
//    64   entry | entry | entry ...   each a 72-byte header, a body, zeros up to a multiple of 8
//     e   section | section ...       footer, once the file is sealed: per partition its batches, delta-encoded
//     d   directory                   per shard where the file left its log; per partition what the file did to it, and
//                                     where its section lies
//   n-64  trailer                     where the entries end and the directory lies; the last bytes of the file
//
// A file's first entry is the table of the journal's shards (kind 8, shard_table.hpp), and so is the first
// behind a start, and one in every 16 MiB.
//
// Worked example: file 7 follows file 6, which ended at 1,048,000. Partition 5 (shard 1) appends a batch of 200 bytes
// with offsets 40 to 44, the shard's 913th entry; the table before it took 80 bytes:
//
//   144  header checksum u32   CRC32C of bytes 148 to 215, seeded with (7, 144): the same bytes copied elsewhere
//                              or left over from another file are no entry
//   148  body checksum u32     CRC32C of the 200 bytes
//   152  body length u32       200
//   156  kind u8               1, a record batch
//   157  flags u8              0; bit 0: what came before offset 40 was never on disk (durability memory); bit 1: the
//                              batch was in the log before, and this is its new place; bit 2: staged
//   158  magic u16             0xB7A1
//   160  partition u64         5
//   168  shard u32             1
//   172  last offset delta u32 4
//   176  base offset i64       40
//   184  maximum timestamp i64
//   192  synced u32            how far this file was known to be on the disk when the entry was written; 0 here
//   196  groups u16            0
//   198  targets u16           0; how many partitions share the batch, see below
//   200  raft term u32         of the node's start that wrote it
//   204  arrived u32           when the batch came, in seconds since 1970, rounded up; 0: unknown
//   208  raft index u64        913; 0 in what is no entry of a shard's log, but the node's own affair
//   216  body, 200 bytes
//   416  the next entry (416 is a multiple of 8)
//
// A batch that goes to several partitions at once (a message routed to many queues) is stored once, kind 6. Its body
// begins with where it belongs; the batch's own bytes are the same for all and bear none of these offsets:
//
//     0   partition u64, base offset i64      of the first target, as in the header; the offset's sign bit is the gap
//    16   partition u64, base offset i64      flag of this target
//   ...
//  16 n   shard u32, term u32, index u64      for each of g groups: the targets of one shard, whose entry this is
//   ...
//  16 (n+g)    checksum u32                   of all that, so that a damaged batch still tells whose it was
//              zero u32
//  16 (n+g)+8  the record batch
//
// A queue has its shard in its id (../queue/types.hpp), other targets have the header's. The header holds g and n (1 to
// 256), and no index; last offset delta and timestamp are the batch's and the same for all targets. The body checksum
// covers all of it. Each partition's index points at the entry.
//
// The `synced` field tells damage from a torn tail: unreadable bytes below a position that a later entry calls synced
// were acknowledged and are damage; above it nobody was promised anything, and the tail is cut there.
//
// What is left of a file that is mostly dead moves on: its live batches are written once more, to the open file, and
// the file goes. Such an entry names a new place for offsets that are in the log, and does nothing else: it never makes
// a log longer, and never brings back what was dropped or lies before a log start. Key compaction writes other bytes
// for the same offsets in the same way, and kind 7, without a body, where nothing is left of them.
//
// Beside the files lies `synced`, 24 bytes that are written after each sync and never synced themselves: the file that
// was synced and how far. It outlives the process, so a last file that was cut short behind a kill is found out, though
// nothing that is left in the journal knows how long it was.
//
// Kinds 10 and 11 are written in a cluster only. The flag `staged` is reserved: such entries are passed over.
//
// Place for what comes later: more kinds, files in an object tier (a directory entry needs only the file's id). A
// reader that meets a kind or version it does not know refuses the file rather than guess. Older files are read as they
// are, and not appended to: version 3 knows of no transactions, version 2 has no owner, terms, indexes or tables of
// shards, version 1 no times of arrival either.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/ids.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::journal {

inline constexpr std::uint32_t kFormatVersion = 4, kFormatWithShards = 3, kOldestFormat = 1;
inline constexpr std::uint32_t kFileHeaderBytes = 64;
inline constexpr std::uint32_t kEntryHeaderBytes = 72;
inline constexpr std::uint32_t kTrailerBytes = 64;
inline constexpr std::uint32_t kAlignment = 8;
/// Positions are 32 bits: a file takes its last entry even if that makes it larger than asked.
inline constexpr std::uint64_t kMaxFileBytes = 1ull << 30;
inline constexpr std::uint64_t kMaxBodyBytes = 512ull << 20;

constexpr std::uint32_t align_up(std::uint32_t position) {
  return (position + kAlignment - 1) & ~(kAlignment - 1);
}
/// Targets of one shared batch.
inline constexpr std::uint32_t kMaxTargets = 256;
/// Among how many a batch is shared; zeros when it is one partition's.
struct Sharing {
  std::uint16_t targets = 0;
  std::uint16_t groups = 0;  ///< none when it has moved

  /// What lies between the entry's header and the batch.
  constexpr std::uint32_t prefix_bytes() const { return targets == 0 ? 0 : 16u * (targets + groups) + 8; }
  constexpr bool is_possible() const { return targets != 0 && targets <= kMaxTargets && groups <= targets; }
  bool operator==(const Sharing&) const = default;
};
/// Bytes that an entry with a body of this length takes.
constexpr std::uint32_t entry_bytes(std::uint32_t body_length) {
  return align_up(kEntryHeaderBytes + body_length);
}

enum class EntryKind : std::uint8_t {
  record_batch = 1,
  log_start = 2,        ///< base offset: the partition's new log start; no body
  drop = 3,             ///< the partition is gone; no body
  note = 4,             ///< says nothing but how far the file is synced; no body
  truncate = 5,         ///< base offset: the partition's new end; no body
  shared_batch = 6,     ///< a record batch of several partitions
  erase = 7,            ///< from the base offset to the last one there are no records any more; no body
  shard_table = 8,      ///< where the shards' logs stand before the next entry
  log_starts = 9,       ///< new log starts of several partitions of a shard: partition u64, offset i64 of each
  replica_entry = 10,   ///< of a replicated shard, and no batch: its body is the replica's to read
  shard_position = 11,  ///< a table of one replicated shard; behind it partition u64, end i64 of each log that is cut
};

struct EntryHeader {
  static constexpr std::uint8_t kGapBefore = 1, kMoved = 2, kStaged = 4;

  std::uint32_t body_checksum = 0;
  std::uint32_t body_length = 0;
  EntryKind kind = EntryKind::record_batch;
  std::uint8_t flags = 0;
  PartitionId partition;
  ShardId shard;
  std::uint32_t last_offset_delta = 0;
  Offset base_offset;
  Timestamp max_timestamp{-1};
  std::uint32_t synced = 0;
  Sharing sharing;
  Term term;              ///< below 2^32
  Timestamp arrived{-1};  ///< whole seconds; -1: unknown
  RaftIndex index;

  Offset last_offset() const { return Offset(base_offset.value + last_offset_delta); }
  bool is_moved() const { return flags & kMoved; }
  bool is_staged() const { return flags & kStaged; }
  ShardEntry shard_entry() const { return {shard, term, index}; }
};

/// Whose a shared batch is.
struct SharedTarget {
  PartitionId partition;
  Offset base_offset;
  bool gap_before = false;
};

/// What lies before a shared batch.
struct SharedPrefix {
  std::vector<SharedTarget> targets;
  std::vector<ShardEntry> groups;
};

struct FileHeader {
  std::uint32_t version = kFormatVersion;
  std::uint64_t id = 0;
  std::uint64_t previous = 0;         ///< 0: the first file
  std::uint32_t previous_end = 0;     ///< what lies behind it in the previous file failed and never counted
  std::uint32_t previous_synced = 0;  ///< as much of it was known to be on the disk
  JournalOwner owner;                 ///< nobody before version 3
};

struct FooterTrailer {
  std::uint32_t version = kFormatVersion;
  std::uint64_t id = 0;
  std::uint32_t entries_end = 0;
  std::uint32_t footer_position = 0;  ///< behind entries_end, with what a failed write left in between
  std::uint32_t directory_position = 0;
  std::uint32_t directory_length = 0;
  std::uint32_t checksum = 0;  ///< of sections and directory: a crash may leave the trailer and lose what is before it
};

/// Content of the file `synced`.
struct SyncedNote {
  static constexpr std::size_t kBytes = 24;

  std::uint64_t id = 0;      ///< of the file that was synced last
  std::uint32_t synced = 0;  ///< as much of it was on the disk
};

/// Times of arrival as the disk has them: whole seconds, rounded up, so that nothing counts as older than it is. 0:
/// unknown.
constexpr std::uint32_t to_seconds(Timestamp time) {
  if (time.value < 0) return 0;
  return static_cast<std::uint32_t>(std::min<std::int64_t>(time.value / 1000 + (time.value % 1000 != 0), UINT32_MAX));
}
constexpr Timestamp from_seconds(std::uint32_t seconds) {
  return Timestamp(seconds == 0 ? -1 : std::int64_t{seconds} * 1000);
}

/// Seed of the checksums in a file; see the header checksum above.
std::uint32_t file_seed(std::uint64_t file_id);

void encode(const EntryHeader&, std::uint32_t seed, std::uint32_t position, std::uint8_t* to);
/// Nothing unless the checksum holds for this file and position and the fields are possible.
std::optional<EntryHeader> decode_entry_header(std::span<const std::uint8_t> bytes, std::uint32_t seed,
                                               std::uint32_t position);
/// Whether decode_entry_header refused only a kind or flag of a later version.
bool is_from_later_version(std::span<const std::uint8_t> bytes, std::uint32_t seed, std::uint32_t position);

/// Writes Sharing::prefix_bytes bytes.
void encode_prefix(std::span<const SharedTarget> targets, std::span<const ShardEntry> groups, std::uint8_t* to);
/// From the beginning of a shared batch's body; nothing if it is damaged or impossible.
std::optional<SharedPrefix> decode_prefix(const EntryHeader&, std::span<const std::uint8_t> body);

Bytes encode_log_starts(std::span<const LogStart>);
/// None if one is impossible.
std::vector<LogStart> decode_log_starts(const Bytes& body);

void encode(const FileHeader&, std::uint8_t* to);
/// Of any version: the header's layout stays.
std::optional<FileHeader> decode_file_header(std::span<const std::uint8_t> bytes);
void encode(const FooterTrailer&, std::uint8_t* to);
std::optional<FooterTrailer> decode_trailer(std::span<const std::uint8_t> bytes);

void encode(const SyncedNote&, std::uint8_t* to);
std::optional<SyncedNote> decode_synced_note(std::span<const std::uint8_t> bytes);

inline constexpr std::string_view kSyncedNoteName = "synced";
std::string file_name(std::uint64_t id);
std::string checkpoint_name(std::uint64_t sequence);
/// Id of a journal file, sequence of a checkpoint; nothing for other names.
std::optional<std::uint64_t> parse_file_name(std::string_view name);
std::optional<std::uint64_t> parse_checkpoint_name(std::string_view name);

}  // namespace braid::journal
