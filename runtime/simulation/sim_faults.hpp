// Braid, Apache-2.0.
//
// Faults that nobody is told of: no error, no closed connection, only silence. They matter where nodes watch each
// other.
#pragma once

#include "runtime/simulation/sim_loop.hpp"

namespace braid {

/// What `from` sends to `to` is held up until `SimWorld::heal`, as TCP repeats it; the other way stays open.
inline void cut_one_way(SimNode& from, SimNode& to) {
  auto& sender = static_cast<SimLoop&>(from.loop());
  sender.network_switch().hold_one_way(sender.host().node, static_cast<SimLoop&>(to.loop()).host().node);
}

/// What the node asks of its disk, or offloads, completes only when this is taken back. A restart ends it too.
inline void hang_disk(SimNode& node, bool hangs) {
  static_cast<SimLoop&>(node.loop()).hang_disk(hangs);
}

/// The same for `File::read` alone, as a bad sector does it.
inline void hang_reads(SimNode& node, bool hang) {
  static_cast<SimLoop&>(node.loop()).hang_reads(hang);
}

}  // namespace braid
