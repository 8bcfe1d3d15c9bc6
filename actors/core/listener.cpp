// Braid, Apache-2.0.
#include "actors/core/listener.hpp"

#include "actors/core/proxy_handshake.hpp"
#include "config/ports.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"
#include "runtime/rounds.hpp"

namespace braid {

Result<Address, std::string> ProtocolListener::bind(std::uint16_t port) {
  constexpr unsigned modes[] = {0600, 0660, 0666};  // by SocketUsers
  const NamedListener& settings = terms_.settings;
  const Network::Accepted accepted = guard([this](std::unique_ptr<Stream> stream) {
    terms_.settings.proxy_protocol ? accept_from_proxy(std::move(stream)) : accept(std::move(stream));
  });
  Network& network = loop().network();
  auto listener = settings.path.empty()
                      ? network.listen(settings.bind, port, accepted)
                      : network.listen_at_path(settings.path, modes[static_cast<int>(settings.path_users)], accepted);
  if (!listener) return Unexpected{listener.error()};
  listener_ = std::move(*listener);
  port_ = listener_->address().port;
  return listener_->address();
}

void ProtocolListener::close_while(std::function<bool()> holds, std::function<void()> lost) {
  is_to_be_closed_ = std::move(holds);
  lost_ = std::move(lost);
  next_look_ = after(until_next_round(loop(), kRoundEveryMs), [this] { open_or_close(); });
}

void ProtocolListener::open_or_close() {
  constexpr std::int64_t open_again_ms = 100, most_failed_binds = 50;
  if (is_to_be_closed_()) {
    if (std::exchange(listener_, nullptr) && loop().index().value == 0)
      log::warning("cluster", "the listener {} is closed while this node does not know the leaders",
                   terms_.settings.name);
  } else if (!listener_) {
    const auto bound = bind(port_);
    if (!bound)
      BRAID_LOG_LIMITED(error, "cluster", {}, "the listener {} stays closed: {}", terms_.settings.name, bound.error());
    failed_binds_ = bound ? 0 : failed_binds_ + 1;
    if (failed_binds_ == most_failed_binds) lost_();
  }
  next_look_ = after(listener_ ? until_next_round(loop(), kRoundEveryMs) : open_again_ms, [this] { open_or_close(); });
}

void ProtocolListener::accept_from_proxy(std::unique_ptr<Stream> stream) {
  const Address peer = stream->peer();
  if (!terms_.is_proxy(peer.ip)) {
    ++services_.metrics.proxy_headers_refused;
    return void(refuse(peer, "the peer is not in listeners.proxies"));
  }
  // With its port, so that the limit for one address is not for all of a proxy's clients together.
  if (auto meanwhile = admit(peer, peer.text()))
    read_proxy_header(services_, std::move(stream), std::move(*meanwhile),
                      guard([this](std::unique_ptr<Stream> clients) { accept(std::move(clients)); }));
}

void ProtocolListener::accept(std::unique_ptr<Stream> stream) {
  if (auto admission = admit(stream->peer(), stream->peer().ip)) factory_(std::move(stream), std::move(*admission));
}

std::optional<Admission> ProtocolListener::admit(const Address& peer, const std::string& counted_as) {
  // Journals, the catalog and other nodes need them. Who steers the broker gets in when clients do not.
  const bool is_admin = terms_.settings.protocol == ListenerProtocol::http;
  if (!has_spare_descriptors(is_admin ? 2 : 1))
    return refuse(peer, "the node has reached its limit on open files; raise it (LimitNOFILE, ulimit -Hn)");
  const ConnectionGate::Verdict verdict = terms_.gate.admit(counted_as);
  if (is_admin && verdict != ConnectionGate::Verdict::admitted)  // its gate goes by no setting
    return refuse(peer,
                  "the admin port has reached its connection limit, or half of its connections are from this address");
  switch (verdict) {
    case ConnectionGate::Verdict::admitted:
      break;
    case ConnectionGate::Verdict::node_full:
      return refuse(
          peer, "the node has reached the connection limit from limits.max_connections and limits.memory_budget_bytes");
    case ConnectionGate::Verdict::address_full:
      return refuse(peer, "the address has reached limits.max_connections_per_address");
  }
  Admission admission(terms_.gate, counted_as);
  if (const std::uint32_t most = terms_.settings.max_connections;
      most != 0 && !admission.count_among(terms_.connections, most))
    return refuse(peer, "the listener has reached its max_connections");
  return admission;
}

std::nullopt_t ProtocolListener::refuse(const Address& peer, std::string_view why) {
  ++services_.metrics.connections_refused;
  const ListenerProtocol protocol = terms_.settings.protocol;
  BRAID_LOG_LIMITED(warning, is_mqtt(protocol) ? "mqtt" : to_string(protocol), {{"peer", peer.text()}}, "refused: {}",
                    why);
  return std::nullopt;
}

}  // namespace braid
