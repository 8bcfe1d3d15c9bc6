// Braid, Apache-2.0.
//
// When a successor may begin. The catalog's leader names it by its own way to the data node, but any keeper renews that
// node's lease (actors/node/read_lease.hpp), and may have lost it later. So each node says in its pulses when the lease
// is over as far as it is concerned, and the successor waits for the first of these:
//
// - The former data node says so itself, as when it makes way.
// - Its port refuses.
// - All other keepers say so, as they do at once when it has fallen silent for all together.
// - A lease has passed since the shards were won, after which nobody has renewed it.
//
// Only the last counts where it is not sure who the former is: a node serves before the catalog has that.
//
// Pure.
#pragma once

#include "actors/member/appointment.hpp"
#include "cluster/replica/last_pulse.hpp"

namespace braid::member {

class Succession {
 public:
  /// `former` has served last, unless another has begun unnoted. Returns what this node's pulses are to say.
  std::optional<NodeId> look(const Situation& now, std::optional<NodeId> former, const cluster::LastPulses& pulses,
                             std::int64_t now_ms, bool may_another_have_begun = false);
  /// As of the last look: this node is appointed and leads the shards, and no other reads from clients as their leader.
  bool may_begin() const { return may_begin_; }

 private:
  std::optional<std::int64_t> won_at_ms_;
  bool may_begin_ = false;
};

}  // namespace braid::member
