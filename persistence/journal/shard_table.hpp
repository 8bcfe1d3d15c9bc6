// Braid, Apache-2.0.
//
// The journal is the Raft log of each of its shards. Whatever changes a shard's logs is an entry with the shard's next
// index, on a single node too, so that it can grow into a cluster; and a start can tell whose entries a hole has taken.
//
//       only state      |       whole, entry by entry
//   ... ... ... ... ... | first ... ... committed | tail ... last
//
// In a quorum of one nobody asks for old entries, so the first index follows the files as they are closed.
//
// Of a replicated shard the table is told what Raft has decided: it gives out no index, and commits nothing by itself.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "model/byte_io.hpp"
#include "persistence/journal/format.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::journal {

/// Of the shards that have had an entry, ascending: as files begin with it, and as footers and checkpoints have it.
using ShardPositions = std::vector<ShardPosition>;

void encode_shards(const ShardPositions&, ByteWriter& out);
/// Nothing if they are impossible.
std::optional<ShardPositions> decode_shards(ByteReader& in);

class ShardTable {
 public:
  ShardPosition position(ShardId) const;
  ShardPositions positions() const;

  /// Recovery has met these, or an entry.
  void restore(const ShardPositions&);
  void restore(const ShardEntry&);
  void restore(const ShardPosition&);
  /// What recovery has read of a replicated shard: kept while nothing says that it is committed.
  void restore_tail(ShardId, ReplicatedEntry);
  std::vector<ReplicatedEntry> take_tail(ShardId shard) { return std::exchange(slot_of(shard).tail, {}); }
  /// Where the partition's part of that begins; `end` if there is none.
  Offset committed_end(ShardId, PartitionId, Offset end) const;
  /// For a node that has left its cluster.
  void end_replication();
  /// All that recovery found is committed. From now on entries have this term, unless there has been a higher one.
  void begin_term(Term);

  bool has_replicated() const { return has_replicated_; }
  bool is_replicated(ShardId shard) const { return shard.value < slots_.size() && !slots_[shard.value].mark.empty(); }
  void note_commit(ShardId, Term, RaftIndex, Bytes mark);

  /// Gives out a shard's next index; 0 of a replicated one.
  ShardEntry next_entry(ShardId);
  /// The entry is on the disk, and so are all before it. Index 0 is none.
  void commit(ShardId, RaftIndex);
  /// The disk has refused the entry: its index and those behind it are given out again. Index 0 is none.
  void take_back(ShardId, RaftIndex);

  /// A file is complete and on the disk: the first indexes move behind `at_end`, where it left the shards.
  void pass_file(std::uint32_t file, const ShardPositions& at_end);
  /// Whether it lies before the first index of all its shards. No other is rewritten or removed.
  bool has_passed(std::uint32_t file) const { return file <= passed_file_; }

 private:
  struct Slot {
    RaftIndex first{1}, committed, last;
    ShardEntry recovered;  ///< the last of an earlier term; of a replicated shard the last
    Term committed_term;
    Bytes mark;
    std::vector<ReplicatedEntry> tail;
  };
  Slot& slot_of(ShardId);

  std::vector<Slot> slots_;  ///< by shard
  Term term_;
  bool has_replicated_ = false;
  std::uint32_t passed_file_ = 0;
};

}  // namespace braid::journal
