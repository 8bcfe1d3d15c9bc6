// Braid, Apache-2.0.
//
// Opens a link's connection: TCP, a tunnel through a proxy if there is one, TLS, and the upgrade to WebSocket.
#pragma once

#include <memory>
#include <string>

#include "actors/federation/dialer.hpp"
#include "actors/links/definition.hpp"

namespace braid::links {

using federation::TlsContext;

/// Returns null for a link without TLS. It blocks, because it may read the system's CA certificates.
Result<TlsContext, std::string> make_tls_context(const Definition& link);

/// `connected` runs once, later, with a stream that is not started yet.
void connect_link(federation::Dialer& dialer, const Definition& link, const Url& url, const TlsContext& context,
                  const Network::Connected& connected);

}  // namespace braid::links
