// Braid, Apache-2.0.
//
// A bridge to another MQTT broker (README.md). It lives until it gets DrainSession.
#pragma once

#include "actors/federation/dialer.hpp"
#include "actors/federation/redial.hpp"
#include "actors/sessions/services.hpp"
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
  federation::TlsContext tls;  ///< It is null without TLS.
  BridgeStore store;           ///< While it fails, the bridge does not catch up from topics.
};

/// What a bridge tells its job. Both are on one loop.
struct BridgeState {
  federation::Redial redial;
  bool has_subscribed = false, is_connected = false;
  std::int64_t last_contact_ms = 0;
};

using BridgeActor = Interface<Takes<DrainSession>>;

/// `settings` and `dialer` outlive it.
BridgeActor spawn_bridge(SessionServices& services, const BridgeSetting& settings, federation::Dialer& dialer,
                         BridgeWays ways, std::shared_ptr<BridgeState> state);

}  // namespace braid::mqtt
