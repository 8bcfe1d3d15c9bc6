// Braid, Apache-2.0.
//
// A step of a handshake signs or verifies: half a millisecond with ECDSA, ten with a long RSA key, and thousands
// come at once when a fleet reconnects. So none is done on a loop. Nor may they fill the pool, which reads the
// journals: each loop has one of its threads at most, and the steps wait here.
#pragma once

#include <functional>
#include <memory>

#include "codecs/tls/engine.hpp"
#include "model/fifo.hpp"
#include "runtime/loop.hpp"

namespace braid::tls {

struct HandshakeStep {
  std::unique_ptr<Engine> engine;
  Bytes input;
  std::size_t taken_bytes = 0;  ///< of the input, afterwards
  std::function<void()> done;   ///< on the loop
};

class HandshakeQueue {
 public:
  explicit HandshakeQueue(Loop& loop) : loop_(loop) {}

  /// Nobody touches the step until its `done`; one that its owner drops before its turn is left out. Handshakes that
  /// have `begun` go first, else in a storm all would begin, take their memory, and none end in time.
  void add(const std::shared_ptr<HandshakeStep>& step, bool begun);

 private:
  void offload_next();

  Loop& loop_;
  Fifo<std::weak_ptr<HandshakeStep>> begun_, fresh_;
  bool busy_ = false;
};

}  // namespace braid::tls
