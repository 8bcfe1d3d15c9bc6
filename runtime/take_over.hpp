// Braid, Apache-2.0.
//
// A connection that goes from one session to another, because only its first bytes say whose it is.
#pragma once

#include <memory>

#include "runtime/stream.hpp"

namespace braid {

/// The TCP connections of a NodeRuntime are such, and TLS in front of them.
class TransferableStream : public Stream {
 public:
  /// The same connection as a new stream, not started yet, and paused if this one is; what was received and not taken
  /// is offered to its handler. This one is dead from here on. Inside on_read, or while reading is paused.
  virtual std::unique_ptr<Stream> take_over() = 0;
};

/// A connection that may come from a proxy, who says whom it stands for. The TCP connections of a NodeRuntime are such.
class ProxiedStream : public TransferableStream {
 public:
  /// What `peer` and `local_address` say from now on.
  virtual void stand_for(Address peer, Address local) = 0;
};

inline std::unique_ptr<Stream> take_over(Stream& stream) {
  return dynamic_cast<TransferableStream&>(stream).take_over();
}

}  // namespace braid
