// Braid, Apache-2.0.
//
// Snapshots on their way, in pieces and no faster than the connection takes them. What is sent is the base of the
// leader's log, which lies ready on its disk. That is older than the state which Raft asked for, and as good: the
// follower says where it stands, and the entries since are there. Half a snapshot is in memory only.
#pragma once

#include "cluster/replica/stored_state.hpp"
#include "cluster/rpc/mesh.hpp"

namespace braid::cluster {

class Snapshots {
 public:
  Snapshots(ReplicaContext& context, StoredState& state, Mesh& mesh) : context_(context), state_(state), mesh_(mesh) {}

  void start_sending(ReplicaId follower, Term term);
  void send_pieces();

  void hear_piece(ReplicaId leader, SnapshotPiece piece);
  /// A whole one is being checked. To reject the leader's probe meanwhile would ask for another.
  bool is_staging() const { return is_staging_; }

 private:
  struct Outgoing {
    ReplicaId follower;
    Term term;
    Bytes base;
    std::size_t sent_bytes = 0;
  };
  struct Incoming {
    Term term{};
    std::vector<Bytes> pieces{};
    std::size_t bytes = 0;
  };

  ReplicaContext& context_;
  StoredState& state_;
  Mesh& mesh_;
  std::vector<Outgoing> outgoing_;
  Incoming incoming_;
  bool is_staging_ = false;
};

}  // namespace braid::cluster
