// Braid, Apache-2.0.
//
// WebSocket, for MQTT and AMQP 1.0: a stream in front of the TCP connection that shakes hands, takes frames apart and
// puts what is written into frames, so that the session behind it does not know. The session's handshake time-out
// covers the WebSocket's handshake as well, since no first packet can come before it.
#pragma once

#include <memory>

#include "codecs/websocket/handshake.hpp"
#include "runtime/loop.hpp"
#include "runtime/stream.hpp"

namespace braid {

/// What `policy` refers to outlives the stream.
std::unique_ptr<Stream> open_websocket(Loop& loop, std::unique_ptr<Stream> tcp, websocket::Policy policy);

/// The client's side of a link's connection, after the server has accepted the upgrade.
std::unique_ptr<Stream> open_client_websocket(Loop& loop, std::unique_ptr<Stream> upgraded);

}  // namespace braid
