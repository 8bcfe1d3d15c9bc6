// Braid, Apache-2.0.
//
// TLS behind its handshake: a stream in front of the TCP connection, with all of a stream's promises, so that the
// session behind it need not know.
#pragma once

#include <memory>

#include "actors/core/metrics.hpp"
#include "codecs/tls/engine.hpp"
#include "runtime/loop.hpp"
#include "runtime/stream.hpp"

namespace braid::tls {

/// `tcp` is not started, and its backlog is limited already; the new stream's `limit_backlog` is for what it keeps
/// itself. `engine` is open, and keeps the peer's certificates, which were within the `handshake_bytes` that it sent.
std::unique_ptr<Stream> open_encrypted_stream(Loop& loop, LoopMetrics& metrics, std::unique_ptr<Stream> tcp,
                                              std::unique_ptr<Engine> engine, std::size_t handshake_bytes);

}  // namespace braid::tls
