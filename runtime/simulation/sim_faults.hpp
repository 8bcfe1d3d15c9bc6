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

/// Every packet from `from` to `to` takes so much longer, also after restarts. The other direction is not affected.
inline void delay_link(SimNode& from, SimNode& to, std::int64_t delay_us) {
  auto& sender = static_cast<SimLoop&>(from.loop());
  sender.network_switch().delay_link(sender.host().node, static_cast<SimLoop&>(to.loop()).host().node, delay_us);
}

/// Breaks one of the connections between two nodes, and returns false if there is none. Each end notices on its own,
/// within two seconds. The other connections stay, and new ones can be made.
inline bool break_connection(SimNode& a, SimNode& b) {
  auto& one = static_cast<SimLoop&>(a.loop());
  return one.network_switch().break_connection(one.host().node, static_cast<SimLoop&>(b.loop()).host().node);
}

/// What the node asks of its disk, or offloads, completes only when this is taken back. A restart ends it too.
inline void hang_disk(SimNode& node, bool hangs) {
  static_cast<SimLoop&>(node.loop()).hang_disk(hangs);
}

/// The same for `File::read` alone, as a bad sector does it.
inline void hang_reads(SimNode& node, bool hang) {
  static_cast<SimLoop&>(node.loop()).hang_reads(hang);
}

/// Each loop of the node stands still now and then, for up to so long, while the others go on: as a thread that has
/// lost its core. Else a message between two loops overtakes every disk and network. 0 takes it back.
inline void lag(SimNode& node, std::int64_t most_ms) {
  static_cast<SimLoop&>(node.loop()).lag(most_ms);
}

/// Replaces the observer of the world that this node is in.
inline void observe_world(SimNode& node, SimObserver observer) {
  static_cast<SimLoop&>(node.loop()).network_switch().core().observer = std::move(observer);
}

}  // namespace braid
