// Braid, Apache-2.0.
//
// Accepts the connections of one protocol on one loop and starts a session for each. Every loop has its own listener
// on the same port; the system spreads connections over them.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "actors/core/connection_gate.hpp"
#include "actors/core/services.hpp"
#include "runtime/pinned.hpp"
#include "runtime/stream.hpp"

namespace braid {

/// Stop accepting and end. Connections that were accepted stay.
struct StopListening {};
using ListenerActor = caf::typed_actor<caf::reacts_to<StopListening>>;

/// Makes the session behind a connection; runs on the listener's loop.
using SessionFactory = std::function<void(std::unique_ptr<Stream>, Admission)>;

/// What the listeners of all loops at one port have in common. It outlives their connections.
struct ListenerTerms {
  ListenerTerms(NamedListener its_settings, ConnectionGate& its_gate, std::function<bool(const std::string&)> proxies)
      : settings(std::move(its_settings)), gate(its_gate), is_proxy(std::move(proxies)) {}

  NamedListener settings;
  ConnectionGate& gate;
  std::function<bool(const std::string& ip)> is_proxy;  ///< whose PROXY header is believed
  std::atomic<std::uint32_t> connections = 0;           ///< counted where there is a limit
};

class ProtocolListener : public Pinned<ListenerActor::base> {
 public:
  ProtocolListener(caf::actor_config& config, Loop& loop, LoopServices& services, ListenerTerms& terms,
                   SessionFactory factory)
      : Pinned(config, loop), services_(services), terms_(terms), factory_(std::move(factory)) {}

  const char* name() const override { return "listener"; }
  void on_exit() override { listener_.reset(); }

  /// On the loop, before the loop turns again, so that a port in use stops the start: with a sentence that names it.
  Result<Address, std::string> bind(std::uint16_t port);
  /// Behind `bind`. While `holds`, which is asked once a second, nobody listens: the system refuses who comes.
  /// `lost` is called if the port is not to be had again within five seconds.
  void close_while(std::function<bool()> holds, std::function<void()> lost);

 protected:
  behavior_type make_behavior() override {
    return {[this](const StopListening&) { quit(); }};
  }

 private:
  void open_or_close();
  void accept_from_proxy(std::unique_ptr<Stream> stream);
  void accept(std::unique_ptr<Stream> stream);
  /// Nothing when it is refused, which is counted and logged.
  std::optional<Admission> admit(const Address& peer, const std::string& counted_as);
  std::nullopt_t refuse(const Address& peer, std::string_view why);

  LoopServices& services_;
  ListenerTerms& terms_;
  SessionFactory factory_;
  std::unique_ptr<Listener> listener_;
  std::uint16_t port_ = 0;
  std::function<bool()> is_to_be_closed_;
  std::function<void()> lost_;
  int failed_binds_ = 0;  ///< in a row
  Timer next_look_;
};

}  // namespace braid
