// Braid, Apache-2.0.
//
// The words of Raft. A section sign in this folder refers to Diego Ongaro's dissertation, "Consensus: Bridging Theory
// and Practice" (2014).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "model/ids.hpp"

namespace braid::raft {

/// A shard on one node. Raft trusts a replica to remember what it has answered, so the identity is made with the data
/// and goes with it: a node that lost any comes back as another incarnation, a stranger to its group.
struct ReplicaId {
  NodeId node;
  std::uint64_t incarnation = 0;
  friend auto operator<=>(const ReplicaId&, const ReplicaId&) = default;
};

/// Names an entry, and with it all before (§3.5). The log that ends at the greater one is more up to date (§3.6.1).
struct Position {
  Term term;
  RaftIndex index;
  friend auto operator<=>(const Position&, const Position&) = default;
};

/// What a replica has on its disk beside the log, its "hard state" (§3.8).
struct Vote {
  Term term;
  std::optional<ReplicaId> candidate{};
  friend bool operator==(const Vote&, const Vote&) = default;
};

/// Numbers the reads of a replica. With the node's start in it, a late answer to a former life fits none of them.
struct ReadTicket {
  std::uint64_t node_start = 0;
  std::uint64_t number = 0;
  friend auto operator<=>(const ReadTicket&, const ReadTicket&) = default;
};

/// Numbers the writes to the log since the replica was started, from 1.
using WriteNumber = StrongId<struct WriteNumberTag, std::uint64_t>;

enum class Role { follower, pre_candidate, candidate, leader };

/// A tick is the time between two heartbeats; the defaults are meant for 100 ms.
struct Limits {
  std::uint32_t election_ticks = 8;     ///< an election timeout is at least this, and less than twice this
  std::uint32_t probe_ticks = 3;        ///< a follower that owes an answer for so long is asked where it stands
  std::size_t append_bytes = 1 << 20;   ///< of one message, or one entry
  std::size_t window_bytes = 16 << 20;  ///< with this much sent and not synced, a follower gets no further message
  std::size_t tail_bytes = 64 << 20;    ///< of a leader's tail, or one entry
};

/// A term is also a leader epoch of Kafka.
inline constexpr Term max_term{INT32_MAX};
/// Out of every log's reach, and far from an overflow.
inline constexpr RaftIndex max_index{INT64_MAX};

constexpr RaftIndex index_after(RaftIndex index) {
  return RaftIndex{index.value + 1};
}
constexpr RaftIndex index_before(RaftIndex index) {
  return RaftIndex{index.value - 1};
}

}  // namespace braid::raft
