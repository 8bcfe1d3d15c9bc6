// Braid, Apache-2.0.
//
// What a replica of a shard writes: the changes that its entries stand for, and its mark. Decoders take any bytes.
#pragma once

#include "cluster/raft/entry.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::cluster {

struct DropLog {
  PartitionId partition;
};
/// A batch is in its logs from when it is written; the others take effect when they are committed.
using ShardChange = std::variant<ShardBatch, std::vector<LogStart>, DropLog>;

Bytes encode_change(const ShardChange& change);
std::optional<ShardChange> decode_change(const Bytes& body);
/// The body of an entry that shares the bytes of its batch: all that lies before them.
Bytes encode_without_bytes(ShardBatch batch);

/// Between Raft's entry and the journal's. Nothing if it is impossible.
std::optional<ReplicatedEntry> to_journal(const raft::Entry& entry);
std::optional<raft::Entry> from_journal(const ReplicatedEntry& entry);

/// What a replica remembers beside its log.
struct ReplicaMark {
  std::uint64_t generation = 0, node_incarnation = 0;  ///< as in LaneOrder
  std::uint64_t incarnation = 0;
  raft::Vote vote{};
  raft::Membership members{};  ///< as of the last entry applied; none: the replica is new
  bool is_copying = false;     ///< its logs are committed as far as they go, but not those of any one entry
  /// The end of a log that it gave up for a copy. It has vouched for that much, so no less gets its vote.
  raft::Position floor{};
};

Bytes encode_mark(const ReplicaMark& mark);
std::optional<ReplicaMark> decode_mark(const Bytes& bytes);

}  // namespace braid::cluster
