// Braid, Apache-2.0.
//
// Opens a link's connection: TCP, a tunnel through a proxy if there is one, TLS, and the upgrade to WebSocket.
#pragma once

#include <memory>
#include <string>

#include "actors/core/services.hpp"
#include "actors/links/definition.hpp"
#include "actors/tls/acceptor.hpp"

namespace braid::links {

using TlsContext = std::shared_ptr<const tls::Context>;

/// Returns null for a link without TLS. It blocks, because it may read the system's CA certificates.
Result<TlsContext, std::string> make_tls_context(const Definition& link);

/// It belongs to one loop, and must outlive that loop's work, because handshakes refer to it.
class Connector {
 public:
  explicit Connector(LoopServices& services);

  /// `connected` runs once, later, with a stream that is not started yet.
  void connect(const Url& url, const std::optional<HostPort>& proxy, TlsContext context, Network::Connected connected);

 private:
  void encrypt(std::unique_ptr<Stream> tcp, const Url& url, const TlsContext& context,
               const Network::Connected& connected);
  void upgrade(std::unique_ptr<Stream> stream, const Url& url, const Network::Connected& connected);

  LoopServices& services_;
  TlsContext greeting_context_;  ///< The acceptor asks for it while it begins a handshake.
  tls::Acceptor acceptor_;
};

}  // namespace braid::links
