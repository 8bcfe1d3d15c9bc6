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

  using CurrentContext = std::function<std::shared_ptr<const Context>()>;

  Acceptor(Loop& loop, CurrentContext context, MemoryBudget& budget, LoopMetrics& metrics, std::int64_t timeout_ms)
      : loop_(loop), context_(std::move(context)), budget_(budget), metrics_(metrics), timeout_ms_(timeout_ms) {}

  /// `established` gets a stream that is not started yet; or the connection ends, and the log says why.
  void shake_hands(std::unique_ptr<Stream> tcp, Admission admission, Established established);
  /// The same from the end that has dialled. `connected` is called once, later; the log says nothing. `hint` goes
  /// before the reason when one end refuses the other.
  void greet(std::unique_ptr<Stream> tcp, Dialling dialling, std::string hint, Network::Connected connected);
  /// For peers that try several times a second: the log has one refusal in so long.
  void log_seldom(std::int64_t every_ms) { log_every_ms_ = every_ms; }
  /// The node ends: no handshake leads to a session any more.
  void stop_accepting() { stopped_ = true; }

 private:
  class Handshake;

  Loop& loop_;
  const CurrentContext context_;
  MemoryBudget& budget_;
  LoopMetrics& metrics_;
  const std::int64_t timeout_ms_;
  HandshakeQueue queue_{loop_};
  std::int64_t log_every_ms_ = 0, next_log_ms_ = INT64_MIN;
  bool stopped_ = false;
};

}  // namespace braid::tls
