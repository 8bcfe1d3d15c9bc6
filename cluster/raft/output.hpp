// Braid, Apache-2.0.
//
// A replica does nothing itself: at the end of a turn it tells its host what to do. The host takes the fields in their
// order and waits for none of them. What must not happen before a sync is not handed out before it.
#pragma once

#include "cluster/raft/messages.hpp"

namespace braid::raft {

/// Writes reach the disk in their order. One that the disk refuses is tried again as it is: only Raft truncates.
struct LogWrite {
  WriteNumber number;
  /// First, put this staged snapshot in force, in place of the whole log and state.
  std::optional<Snapshot> snapshot{};
  /// They replace what the log has from the index of the first on.
  std::vector<Entry> entries{};
};

/// A follower needs entries that only the journal still has: from `first` on, as many as fit but at least one.
struct LoadRequest {
  ReplicaId follower;
  Term term;
  RaftIndex first;
  RaftIndex last;
  std::size_t max_bytes = 0;
};

struct Output {
  /// To be answered with `vote_synced`.
  std::optional<Vote> vote;
  /// To be answered with `log_synced`.
  std::optional<LogWrite> write;
  /// A `Snapshot` among them is of the state before `committed`, and is to be answered with `snapshot_ended`.
  std::vector<Message> messages;
  /// Each to be answered with `entries_loaded`.
  std::vector<LoadRequest> loads;
  /// To be applied: committed, and on this disk. A proposal has succeeded when its position is here.
  std::vector<Entry> committed;
  /// The state now has all that was committed when this ticket, or any before it, was drawn.
  std::optional<ReadTicket> readable;
  /// This replica leads, and the state has all that former terms committed: residents start, clients may hear of it.
  std::optional<Term> term_began;
  /// It leads no more. The outcome of proposals that have not been in `committed` is unknown: they may yet be.
  std::optional<Term> term_ended;
};

}  // namespace braid::raft
