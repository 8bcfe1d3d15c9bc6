// Braid, Apache-2.0.
//
// Nobody acknowledges a piece: after the last one Raft probes, and starts again if the follower has nothing.
#include "cluster/replica/snapshots.hpp"

namespace braid::cluster {

void Snapshots::start_sending(ReplicaId follower, Term term) {
  context_.log_worker.run([files = context_.files] { return files->read_base(); },
                          [this, follower, term](Bytes base) {
                            outgoing_.push_back({follower, term, std::move(base)});
                          });
}

void Snapshots::send_pieces() {
  raft::Replica& replica = state_.replica();
  if (incoming_.term < replica.term()) incoming_ = {};
  for (auto it = outgoing_.begin(); it != outgoing_.end();) {
    const bool is_wanted = replica.leadership() && replica.term() == it->term && mesh_.reaches(it->follower);
    while (is_wanted && it->sent_bytes < it->base.size() && mesh_.has_room_for(it->follower)) {
      const Bytes piece = it->base.slice(it->sent_bytes, context_.options.snapshot_piece_bytes);
      const std::size_t offset = std::exchange(it->sent_bytes, it->sent_bytes + piece.size());
      mesh_.send(it->follower, SnapshotPiece{it->term, offset, it->sent_bytes == it->base.size(), piece});
    }
    if (is_wanted && it->sent_bytes < it->base.size()) {
      ++it;
    } else {
      replica.snapshot_ended(it->follower, it->term);
      it = outgoing_.erase(it);
    }
  }
}

void Snapshots::hear_piece(ReplicaId leader, SnapshotPiece piece) {
  if (is_staging_ || piece.term != state_.replica().term() || piece.bytes.empty()) return;
  if (piece.offset == 0) incoming_ = {piece.term};
  if (piece.term != incoming_.term || piece.offset != incoming_.bytes ||
      piece.offset > max_image_bytes + max_bulk_frame_bytes) {
    incoming_ = {};
    return;
  }
  incoming_.bytes += piece.bytes.size();
  incoming_.pieces.push_back(std::move(piece.bytes));
  if (!piece.is_last) return;

  is_staging_ = true;
  context_.catalog_worker.run(
      [whole = std::exchange(incoming_, {})]() -> IoResult<std::optional<Base>> {
        ByteWriter joined(whole.bytes);
        for (const auto& bytes : whole.pieces) joined.raw(bytes);
        return decode_base(joined.finish());
      },
      [this, leader, term = piece.term](std::optional<Base> base) {
        is_staging_ = false;
        if (!base) return;
        raft::Replica& replica = state_.replica();
        const auto before = replica.log().base();
        replica.step({leader, context_.own.replica, term, base->snapshot});
        if (replica.log().base() != before) state_.stage(std::move(*base));
      });
}

}  // namespace braid::cluster
