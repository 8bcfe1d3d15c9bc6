// Braid, Apache-2.0.
//
// A bridge to another MQTT broker (README.md). It lives as long as its loop.
#pragma once

#include "actors/sessions/services.hpp"
#include "config/address.hpp"
#include "runtime/stream.hpp"

namespace braid::mqtt {

/// How it gets its connections, not started yet.
struct BridgeWays {
  /// To a session of this broker that may everything.
  std::function<Result<std::unique_ptr<Stream>, std::string>()> open_local;
  /// Behind TLS, if that is asked for.
  std::function<void(const HostPort&, Network::Connected)> dial;
};

/// `settings` outlives it.
void spawn_bridge(SessionServices& services, const BridgeSetting& settings, BridgeWays ways);

}  // namespace braid::mqtt
