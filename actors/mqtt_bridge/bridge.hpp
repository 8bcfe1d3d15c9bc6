// Braid, Apache-2.0.
//
// A bridge to another MQTT broker (README.md). It lives as long as its loop.
#pragma once

#include "actors/sessions/services.hpp"
#include "config/address.hpp"
#include "runtime/stream.hpp"

namespace braid::mqtt {

/// Keeps one text for a bridge across restarts. The callbacks run later, on the bridge's loop.
struct BridgeStore {
  /// `done` gets nothing after a failure, and an empty text if none has been saved.
  std::function<void(std::function<void(const std::optional<std::string>&)> done)> load;
  std::function<void(const std::string& text, std::function<void(bool is_saved)> done)> save;
};

/// How it gets its connections, not started yet.
struct BridgeWays {
  /// To a session of this broker that may everything.
  std::function<Result<std::unique_ptr<Stream>, std::string>()> open_local;
  /// Behind TLS, if that is asked for.
  std::function<void(const HostPort&, Network::Connected)> dial;
  BridgeStore store;  ///< While it fails, the bridge does not catch up from topics.
};

/// `settings` outlives it.
void spawn_bridge(SessionServices& services, const BridgeSetting& settings, BridgeWays ways);

}  // namespace braid::mqtt
