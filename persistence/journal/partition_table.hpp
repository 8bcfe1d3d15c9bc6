// Braid, Apache-2.0.
//
// What the journal remembers of every partition, idle ones included: a row of about a hundred bytes and 48 bytes per
// file that holds some of its batches. A million light topics are the goal, so there is no map node, no mailbox and no
// file per partition; rows lie in chunks, found through a flat hash of row numbers (4 bytes a slot).
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <vector>

#include "model/ids.hpp"
#include "persistence/journal/pooled.hpp"
#include "persistence/journal/producer_state.hpp"

namespace braid::journal {

inline constexpr std::uint32_t kMemoryFile = 0;  ///< "file" of batches with durability memory

/// A run of a partition's batches that lie in one file, or in memory.
struct Segment {
  static constexpr std::uint32_t kFar = UINT32_MAX;

  std::uint32_t file = kMemoryFile;
  /// Sealed: position of the section in the footer. Otherwise number of the list (FileInfo::lists, MemoryLog).
  std::uint32_t place = 0;
  std::uint32_t section_length : 31 = 0;  ///< 0: not sealed
  bool is_estimated : 1 = false;          ///< the two sizes: it was cut when it was sealed, see weigher.hpp
  std::uint32_t bytes = 0;                ///< of the batches, as readers get them
  std::uint32_t stored_bytes = 0;  ///< what they take of the file: a shared batch counts once for all of its partitions
  std::uint32_t arrived_s = 0;     ///< when the last of them had come, see format.hpp; known when sealed or moved
  Offset first_offset;
  Timestamp max_timestamp{-1};
  std::uint32_t max_timestamp_distance = 0;  ///< of the batch that holds it, from first_offset; kFar: unknown
  std::uint32_t end_distance = 0;            ///< of its end, from first_offset; kFar: where the next segment begins

  bool is_sealed() const { return section_length != 0; }
  bool is_memory() const { return file == kMemoryFile; }
};

inline constexpr unsigned kRowBits = 28;  ///< of a row's number, so that the flags have room beside one

struct Row {
  PartitionId partition;
  ShardId shard;
  std::uint32_t previous_of_shard : kRowBits = 0;  ///< the table's: a shard's rows are a ring
  bool used : 1 = false;
  bool stored : 1 = false;  ///< something of it was given to the disk at some time
  /// Something was erased: a gap at its start says nothing of batches that were in memory only.
  bool erased : 1 = false;
  bool keeps_batches : 1 = false;  ///< somebody writes it anew, and goes by where its batches end
  Offset log_start{0};
  Offset end{0};
  Offset disk_end{0};  ///< end of what was given to the disk; lower than `end` behind batches in memory
  std::uint64_t bytes = 0;
  Timestamp max_timestamp{-1};
  Offset max_timestamp_offset{-1};
  std::vector<Segment, Pooled<Segment>> segments;  ///< ascending
  std::unique_ptr<ProducerStates> producers;
  /// Number of the next append that goes through the writer. It goes on when another partition gets the row, so that an
  /// answer is never taken for that of another append.
  std::uint32_t next_append = 0;
  std::uint32_t unacknowledged = 0;    ///< appends on their way through the writer: the last so many
  std::uint32_t waiting_for_sync = 0;  ///< of these, written and not synced yet
  std::uint32_t next_of_shard : kRowBits = 0;
  /// A segment has been estimated since the weigher last found none. A sweep asks of every log, and must not have to
  /// look at all of their segments.
  bool may_have_estimates : 1 = false;

  Offset segment_end(std::size_t number) const {
    const Segment& segment = segments[number];
    if (segment.end_distance != Segment::kFar) return Offset(segment.first_offset.value + segment.end_distance);
    return number + 1 < segments.size() ? segments[number + 1].first_offset : end;
  }
  /// Number of the first segment that reaches behind `offset`; there may be none.
  std::size_t segment_at(Offset offset) const {
    std::size_t low = 0, high = segments.size();
    while (low < high) {
      const std::size_t middle = (low + high) / 2;
      if (segment_end(middle) <= offset)
        low = middle + 1;
      else
        high = middle;
    }
    return low;
  }
};

class PartitionTable {
 public:
  static constexpr std::uint32_t kNone = UINT32_MAX;

  /// Row number, or kNone.
  std::uint32_t find(PartitionId) const;
  std::uint32_t find_or_insert(PartitionId, ShardId);
  void erase(std::uint32_t row);
  std::vector<PartitionId> partitions_of(ShardId) const;

  Row& operator[](std::uint32_t row) { return rows_[row]; }
  const Row& operator[](std::uint32_t row) const { return rows_[row]; }
  /// Row numbers run below this; some rows may be unused.
  std::uint32_t row_limit() const { return static_cast<std::uint32_t>(rows_.size()); }
  std::uint32_t size() const { return count_; }
  /// Without segments: files count those that refer to them.
  std::uint64_t memory_bytes() const;

 private:
  /// The hash is in parts, by its upper bits, so that only a small one has to grow at a time.
  static constexpr std::size_t kParts = 64;
  static constexpr unsigned kPartBits = 58;
  using Slots = std::vector<std::uint32_t>;  ///< row number + 1; 0: free

  void insert(Slots&, std::uint32_t row);
  void grow(Slots&);
  void link(std::uint32_t row, std::uint32_t next);

  std::deque<Row, Pooled<Row>> rows_;  // a row never moves
  std::vector<std::uint32_t> free_;
  std::unordered_map<ShardId, std::uint32_t> first_of_shard_;
  std::array<Slots, kParts> slots_;
  std::array<std::uint32_t, kParts> used_slots_{};
  std::uint32_t count_ = 0;
};

}  // namespace braid::journal
