// Braid, Apache-2.0.
//
// What the replicas of shards say to each other. All that a turn of a lane has for one node is one frame.
#pragma once

#include "cluster/raft/messages.hpp"
#include "cluster/wire/call.hpp"

namespace braid::cluster {

/// A message of Raft. Never a `raft::Snapshot`: the catalog's goes in pieces, a shard's is a copy.
struct RaftFrame {
  Term term;
  raft::Payload payload;
};

/// The offsets from `start` to before `end`.
struct LogRange {
  PartitionId partition;
  Offset start, end;
  friend bool operator==(const LogRange&, const LogRange&) = default;
};

/// The answer to what was meant for another incarnation: its sender learns who is there now.
struct Here {};
/// From a follower that takes no entries before it has a copy.
struct CopyWanted {};
/// The leader's logs as of an entry that it has applied.
struct CopyOffer {
  Term term;
  raft::Snapshot as_of;
  std::vector<LogRange> logs;
  std::uint64_t joint = 0;  ///< not 0: its queues come first, with those of other shards, and this names the offer
};
/// For the piece of that number, from 1. With the first: what the follower lacks of the queues.
struct JointFetch {
  std::uint64_t offer = 0, number = 0;
  std::vector<LogRange> logs{};
};
struct JointPiece {
  std::uint64_t offer = 0, number = 0;
  bool is_last = false;  ///< what still lacks is to be fetched log by log
  /// Batches with shared bodies, and without positions. One that is not at a log's end has all before it deleted.
  std::vector<raft::Entry> entries{};
};
struct CopyFetch {
  static constexpr std::size_t most_further = 256;
  LogRange wanted;
  std::vector<LogRange> further{};  ///< what it lacks of the next logs; an older leader passes them over
};
struct CopiedBatch {
  Offset base_offset;
  Bytes bytes;
};
struct CopyPiece {
  LogRange wanted;
  Offset log_start;
  Offset lost_until;                 ///< the leader cannot read what lies before it; batches are abort markers then
  std::vector<CopiedBatch> batches;  ///< from the one that has `wanted.start` on
  /// The answers to the fetches that are likely to come next, as far as there is room. They have none of their own.
  std::vector<CopyPiece> further{};

  /// About as many as on the wire.
  std::size_t bytes() const {
    std::size_t sum = 100;
    for (const CopiedBatch& batch : batches) sum += batch.bytes.size();
    for (const CopyPiece& piece : further) sum += piece.bytes();
    return sum;
  }
};
/// Whole or not.
struct CopyEnded {};
/// From a replica that the catalog does not want, to whichever is on the leader's node: Raft tells nobody of a removal.
struct LeaveWanted {};
/// It is no member as of that entry, which is committed.
struct LeaveGranted {
  raft::Position as_of;
};
/// From any replica to any other: for the batch that has just these offsets (cluster/shards/patcher.hpp).
struct PatchWanted {
  LogRange wanted;
};
struct Patch {
  LogRange wanted;
  Bytes batch{};  ///< empty: it has none to give
};

struct ShardMessage {
  using Body = std::variant<RaftFrame, Here, CopyWanted, CopyOffer, CopyFetch, CopyPiece, CopyEnded, LeaveWanted,
                            LeaveGranted, Call, CallReply, JointFetch, JointPiece, PatchWanted, Patch>;
  ShardId shard;
  std::uint64_t from = 0, to = 0;  ///< incarnations of the shard's replicas on the two nodes
  Body body;

  /// Null unless it is a call or a reply to one.
  const CallBody* call_body() const {
    if (const auto* call = std::get_if<Call>(&body)) return &call->body;
    const auto* reply = std::get_if<CallReply>(&body);
    return reply ? &reply->body : nullptr;
  }
  /// None, unless it is an append or a joint piece.
  std::span<const raft::Entry> entries() const {
    if (const auto* piece = std::get_if<JointPiece>(&body)) return piece->entries;
    const auto* frame = std::get_if<RaftFrame>(&body);
    const auto* append = frame ? std::get_if<raft::Append>(&frame->payload) : nullptr;
    return append ? append->entries : std::span<const raft::Entry>();
  }
};

/// What its entries share is in its frame once.
struct Parcel {
  std::uint64_t generation = 0;  ///< shards that were founded anew have nothing to say to those before
  std::vector<ShardMessage> messages;
};

}  // namespace braid::cluster
