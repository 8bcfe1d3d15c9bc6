// Braid, Apache-2.0.
//
// Does what Raft says of the disk: votes and entries to their files, committed entries to roster and SQLite, and a new
// base when the log has grown. The entries since the base before the last are kept in memory too, so a follower that is
// a little behind is served without a read, and needs no snapshot just because the log was compacted.
#pragma once

#include "cluster/replica/context.hpp"

namespace braid::cluster {

class StoredState {
 public:
  StoredState(ReplicaContext& context, const Recovered& found);

  raft::Replica& replica() { return replica_; }
  const raft::Replica& replica() const { return replica_; }
  /// As of Raft's applied index.
  const Roster& roster() const { return roster_; }
  /// SQLite is so far behind that no more entries should be taken.
  bool is_overloaded() const { return unapplied_bytes_ > context_.options.limits.tail_bytes; }

  /// Raft has taken this for its log's base; a write will put it in force.
  void stage(Base base) { staged_ = std::make_shared<const Base>(std::move(base)); }
  void save_vote(const raft::Vote& vote);
  void write_log(raft::LogWrite write);
  std::vector<raft::Entry> entries_between(RaftIndex first, RaftIndex last, std::size_t max_bytes) const;
  /// False for an entry that this version cannot read.
  bool apply_committed(const std::vector<raft::Entry>& entries);

 private:
  raft::StoredLog replay(const Recovered& found);
  bool is_own(ReplicaId origin, Ticket ticket) const;
  void write_entries(std::shared_ptr<const Base> base, std::vector<raft::Entry> entries, std::function<void()> synced);
  void restore_catalog(std::shared_ptr<const Base> base);
  void compact();

  ReplicaContext& context_;
  Roster roster_;
  std::deque<raft::Entry> entries_;  ///< as the file will have them when its writes are done
  RaftIndex base_;                   ///< of the file, likewise
  std::size_t bytes_since_base_ = 0, unapplied_bytes_ = 0;
  std::size_t image_bytes_ = 0;  ///< of the last one that was taken
  std::shared_ptr<const Base> staged_;
  raft::Replica replica_;  ///< last: it is made from what `replay` leaves in the others
};

}  // namespace braid::cluster
