// Braid, Apache-2.0.
//
// What is left of an AMQP connection on a deposed data node. Nothing in that protocol can be done without a
// queue, so it gets heartbeats and no answer, as one that an alarm has blocked, until it is told to drain.
#pragma once

#include "actors/core/connection_gate.hpp"
#include "actors/core/services.hpp"
#include "runtime/stream.hpp"

namespace braid {

/// All that is written to it.
struct Idling {
  std::string notice;  ///< once; may be empty
  std::string heartbeat;
  std::uint32_t period_ms = 0;  ///< 0: none is wanted
  std::string farewell = {};    ///< takes the notice back: a client may wait for that beyond the connection's end
};

/// From the session that has `stream`, which is dead afterwards.
void leave_idle(LoopServices& services, Stream& stream, Admission admission, const Idling& idling);

}  // namespace braid
