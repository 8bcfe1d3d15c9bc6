// Braid, Apache-2.0.
//
// Cuts frames out of what a connection between nodes has received.
#pragma once

#include <optional>
#include <string>

#include "cluster/wire/frames.hpp"
#include "cluster/wire/sealed.hpp"
#include "model/receive_buffer.hpp"
#include "model/result.hpp"

namespace braid::cluster {

/// Returns the next frame, or nothing if more bytes are needed. The error says what the peer did wrong. A frame's
/// length is checked before any memory is reserved for it.
inline Result<std::optional<Frame>, std::string> take_frame(ReceiveBuffer& received, std::size_t max_bytes) {
  if (received.size() < seal_bytes) return std::optional<Frame>();
  const std::size_t size = sealed_size(received.shared());
  if (size > max_bytes) return Unexpected{std::string("it announced a frame that is too long")};
  if (received.size() < size) {
    received.want(size);
    return std::optional<Frame>();
  }
  auto frame = decode_frame(received.take(size));
  if (!frame) return Unexpected{std::string("it sent a frame that cannot be read")};
  return frame;
}

}  // namespace braid::cluster
