// Braid, Apache-2.0.
//
// Opens the connections of links and bridges.
#pragma once

#include <memory>
#include <string>

#include "actors/core/services.hpp"
#include "actors/tls/acceptor.hpp"
#include "config/address.hpp"

namespace braid::federation {

using TlsContext = std::shared_ptr<const tls::Context>;

/// It belongs to one loop, and must outlive that loop's work, because handshakes refer to it. Each `connected` runs
/// once, with a stream that is not started yet.
class Dialer {
 public:
  static constexpr std::int64_t kStepMs = 15'000;

  explicit Dialer(LoopServices& services)
      : services_(services),
        acceptor_(
            services.loop, [this] { return greeting_context_; }, services.budget, services.metrics, kStepMs) {}

  LoopServices& services() const { return services_; }

  void connect(const HostPort& address, const Network::Connected& connected) {
    services_.loop.network().connect(
        address.host, address.port, kStepMs, [this, connected](Result<std::unique_ptr<Stream>, std::string> tcp) {
          if (tcp) (*tcp)->limit_backlog(services_.budget, services_.settings.limits.send_timeout_ms);
          connected(std::move(tcp));
        });
  }

  /// Without a context, the stream stays as it is.
  void encrypt(std::unique_ptr<Stream> tcp, const std::string& host, const TlsContext& context,
               const Network::Connected& connected) {
    if (!context) return connected(std::move(tcp));
    greeting_context_ = context;
    acceptor_.greet(std::move(tcp), {.host = host}, "no TLS handshake", connected);
    greeting_context_.reset();
  }

 private:
  LoopServices& services_;
  TlsContext greeting_context_;  ///< The acceptor asks for it while it begins a handshake.
  tls::Acceptor acceptor_;
};

}  // namespace braid::federation
