// Braid, Apache-2.0.
//
// Moves a connection to another event loop. The cluster admits connections between nodes on one loop, and uses them on
// the loops that own the data.
#pragma once

#include <algorithm>
#include <memory>
#include <string_view>

#include "model/receive_buffer.hpp"
#include "runtime/stream.hpp"

namespace braid {

class Loop;

/// An open connection that belongs to no loop. Any thread may destroy it, which ends the connection.
class DetachedStream {
 public:
  virtual ~DetachedStream() = default;

  /// Call it once, on `loop`. Returns a stream that is not started yet, or null if the connection has ended. The stream
  /// carries the work of many clients, so it is not held back with them, and does not wait in their line.
  virtual std::unique_ptr<Stream> attach(Loop& loop) = 0;
};

/// TCP connections, simulated ones, and TLS in front of either implement this.
class MovableStream {
 public:
  /// Takes the connection off its loop, with what was received and not taken. Returns null if the connection has ended
  /// or has unsent bytes. Reading must be paused, and the caller must not be in one of the stream's callbacks.
  virtual std::unique_ptr<DetachedStream> detach() = 0;

 protected:
  ~MovableStream() = default;
};

/// Puts the bytes that a connection had received before its move into its new buffer.
inline void append_received(ReceiveBuffer& buffer, std::string_view bytes) {
  if (bytes.empty()) return;
  std::ranges::copy(bytes, buffer.writable(bytes.size()).begin());
  buffer.commit(bytes.size());
}

inline std::unique_ptr<DetachedStream> detach(Stream& stream) {
  return dynamic_cast<MovableStream&>(stream).detach();
}

}  // namespace braid
