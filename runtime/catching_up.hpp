// Braid, Apache-2.0.
//
// A peer is silent only while somebody listens. A loop that has stood still (SIGSTOP, swapping), or whose reads are
// held back (holding_network.hpp), has timers that are due and, unread in its sockets, the pings that would have ended
// them. So whoever gives up on a peer because time has passed waits until the loop has been reading again for a while.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "runtime/pinned.hpp"

namespace braid {

/// For how long nobody's silence is to be judged yet: 0 on a loop that is on time, and where time is simulated. To be
/// asked in a timer.
std::int64_t catching_up_ms(Loop& loop);

/// As `timer = self->after(delay_ms, give_up)`, but not before the loop has caught up. `timer` must stay where it is.
template <class Self>
void wait_for_peer(Self* self, Timer& timer, std::int64_t delay_ms, std::function<void()> give_up) {
  timer = self->after(delay_ms, [self, &timer, give_up = std::move(give_up)] {
    const std::int64_t more_ms = catching_up_ms(self->loop());
    more_ms > 0 ? wait_for_peer(self, timer, more_ms, give_up) : give_up();
  });
}

}  // namespace braid
