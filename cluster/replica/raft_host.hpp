// Braid, Apache-2.0.
//
// Hosts Raft for one start of a replica: frames and ticks in, and at the end of each turn what Raft says is done. When
// it leads it also appends what others forward, enrols whom it meets, and steers the members towards the roster.
#pragma once

#include "cluster/replica/snapshots.hpp"

namespace braid::cluster {

class RaftHost {
 public:
  RaftHost(ReplicaContext& context, Mesh& mesh, const Recovered& found);

  const raft::Replica& replica() const { return replica_; }
  const Roster& roster() const { return state_.roster(); }
  bool is_sole_voter() const {
    return replica_.log().members().has_majority([&](ReplicaId id) { return id == context_.own.replica; });
  }

  void hear(ReplicaId from, FrameBody body);
  void tick(std::uint64_t chance);
  /// False when a committed entry cannot be read: to skip it would let replicas differ.
  bool end_turn();
  /// Whether it leads, and is passing that to another voter.
  bool make_way(const std::set<NodeId>& not_for);

 private:
  /// The frame of this node's proposals that is under way. One at a time: that is their flow control.
  struct Forwarded {
    Term term{};
    std::uint64_t last_number = 0;
    std::uint64_t again_at_tick = 0;
  };

  void forward_proposals();
  void append_proposals(const std::vector<Proposal>& proposals);
  void leave_lost_peers_behind();
  void enrol_peers();
  void steer_members();
  void announce_commit();

  ReplicaContext& context_;
  Mesh& mesh_;
  StoredState state_;
  raft::Replica& replica_;
  Snapshots snapshots_;
  std::uint64_t ticks_ = 0;
  Forwarded forwarded_;

  /// A leader's, to keep its log free of what it has appended already in this term.
  std::map<ReplicaId, Ticket> appended_;
  std::set<ReplicaId> reached_;  ///< at the last tick
  RaftIndex last_enrolment_;
  std::optional<std::string> warned_of_rack_;
};

}  // namespace braid::cluster
