// Braid, Apache-2.0.
//
// From a TCP connection to an encrypted stream. There is no session before the handshake is over, so a peer without the
// certificate that is required reaches no protocol's code. One for each loop; it outlives the loop's turning.
#pragma once

#include <functional>
#include <memory>

#include "actors/core/connection_gate.hpp"
#include "actors/tls/certificate_watch.hpp"
#include "actors/tls/handshake_queue.hpp"
#include "runtime/stream.hpp"

namespace braid::tls {

class Acceptor {
 public:
  using Established = std::function<void(std::unique_ptr<Stream>, Admission)>;

  Acceptor(Loop& loop, const CertificateWatch& certificates, MemoryBudget& budget, LoopMetrics& metrics,
           std::int64_t timeout_ms)
      : loop_(loop), certificates_(certificates), budget_(budget), metrics_(metrics), timeout_ms_(timeout_ms) {}

  /// `established` gets a stream that is not started yet; or the connection ends, and the log says why.
  void shake_hands(std::unique_ptr<Stream> tcp, Admission admission, Established established);
  /// The node ends: no handshake leads to a session any more.
  void stop_accepting() { stopped_ = true; }

 private:
  class Handshake;

  Loop& loop_;
  const CertificateWatch& certificates_;
  MemoryBudget& budget_;
  LoopMetrics& metrics_;
  const std::int64_t timeout_ms_;
  HandshakeQueue queue_{loop_};
  bool stopped_ = false;
};

}  // namespace braid::tls
