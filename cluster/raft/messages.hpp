// Braid, Apache-2.0.
//
// What replicas say to each other. Any message may be lost, late or doubled, and may overtake any other; appends that
// keep their order are merely quicker.
#pragma once

#include <variant>
#include <vector>

#include "cluster/raft/entry.hpp"

namespace braid::raft {

enum class Ballot {
  pre_vote,  ///< "would you, in the term after this?"; binds nobody (§9.6)
  election,
  transfer,  ///< an election that the leader has asked for (§3.10)
};

struct VoteRequest {
  Ballot ballot{};
  Position last;
};
/// A refusal is silence.
struct VoteGranted {
  Ballot ballot{};
};
/// "Stand for election at once" (§3.10).
struct TimeoutNow {};

/// AppendEntries (§3.5). Without entries it is a probe.
struct Append {
  Position previous;
  RaftIndex commit;
  std::vector<Entry> entries{};
};
struct AppendAccepted {
  RaftIndex received;  ///< so far the logs agree; says where to go on, and promises nothing
  RaftIndex synced;    ///< so much of that is on the disk
};
struct AppendRejected {
  RaftIndex previous;  ///< of the append
  Position hint;       ///< the follower's last entry that the leader may have too
};

/// The same for every follower, and independent of appends: hosts can send those of all shards as one list of (shard,
/// term, commit) for each pair of nodes, on a connection of its own.
struct Heartbeat {
  RaftIndex commit;
};
/// Also tells a leader or candidate of a past term which one it is now.
struct HeartbeatReply {};

/// Read index (§6.4): a follower's question and its answer ...
struct ReadRequest {
  ReadTicket ticket;
};
struct ReadIndex {
  ReadTicket ticket;
  RaftIndex index;
};
/// ... and, between the two, the leader's "do I still lead?".
struct ConfirmLeader {
  std::uint64_t round = 0;
};
struct LeaderConfirmed {
  std::uint64_t round = 0;
};

/// A `Snapshot` is InstallSnapshot (§5.1): the sender's host streams the state with it, and the receiver's host steps
/// the message when all of that is staged.
using Payload = std::variant<VoteRequest, VoteGranted, TimeoutNow, Append, AppendAccepted, AppendRejected, Snapshot,
                             Heartbeat, HeartbeatReply, ReadRequest, ReadIndex, ConfirmLeader, LeaderConfirmed>;

struct Message {
  ReplicaId from;
  ReplicaId to;
  Term term;  ///< always the one that the sender is in, for a pre-vote too
  Payload payload;

  template <class... Kinds>
  bool is_a() const {
    return (std::holds_alternative<Kinds>(payload) || ...);
  }
  bool is_from_leader() const { return is_a<Append, Snapshot, Heartbeat, TimeoutNow, ReadIndex, ConfirmLeader>(); }
  /// All that can be checked without knowing the receiver's state.
  bool is_well_formed() const;
};

}  // namespace braid::raft
