// Braid, Apache-2.0.
//
// The node's ports and sockets.
//
// A connection is handed on under the name of its protocol. For a listener of `listeners.more` that speaks MQTT, is
// advertised, or is an extension's, that is "NAME@PROTOCOL", so that its settings hold wherever the session comes to
// be.
#include "actors/admin/node_admin.hpp"
#include "actors/extensions/node_extensions.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/node/client_admission.hpp"
#include "actors/node/node.hpp"
#include "actors/tls/acceptor.hpp"
#include "config/config_list.hpp"
#include "config/ports.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

std::function<bool(const std::string&)> is_among(const std::string& listed) {
  std::vector<security::AddressRange> ranges;
  for (const std::string& each : split_config_list(listed))
    if (const auto range = security::AddressRange::parse(each)) ranges.push_back(*range);
  return [ranges](const std::string& ip) {
    const auto address = security::AddressRange::parse(ip);
    return address && std::ranges::any_of(ranges, [&](const auto& range) { return range.contains(*address); });
  };
}

/// It cannot say who leads, and kafkajs comes back to the same seed for as long as that accepts it. Not in the first
/// seconds without a majority: a group's members find their new coordinator sooner if they are told to look for it.
bool is_cut_off(const Services& services) {
  if (!services.is_in_cluster) return false;
  const auto status = services.member->status();
  return status->lacks_majority || status->cannot_start;
}

}  // namespace

Result<NodeAddresses, std::string> Node::listen(const RunOn& run_on) {
  const cluster::Traits own = cluster::traits_of(settings_);
  const auto is_served = [&](ListenerProtocol protocol) {
    return protocol == ListenerProtocol::http ||
           (has_journals() && (own.is_broker || (protocol == ListenerProtocol::kafka && own.is_journal)));
  };
  Outcome<std::string> started = ok;
  for (std::size_t i = 0; extensions_ && started && i < loops_.size(); ++i)
    run_on(i, [&] { started = extensions_->check_started(i); });
  if (!started) return Unexpected{started.error()};
  NodeAddresses addresses;
  for (const NamedListener& listener : all_listeners(settings_)) {
    if (!is_served(listener.protocol)) continue;
    const bool is_further = std::ranges::count(settings_.more_listeners, listener.name, &NamedListener::name) != 0;
    const auto bound = open_listener(listener, is_further, run_on);
    if (!bound) return Unexpected{listener.name + ": " + bound.error()};
    addresses.listeners.emplace_back(listener.name, *bound);
  }
  services_.front()->health->listens();
  return addresses;
}

Result<Address, std::string> Node::open_listener(const NamedListener& listener, bool is_further, const RunOn& run_on) {
  ListenerTerms& terms = listener_terms_.emplace_back(listener, gate_of(std::string(to_string(listener.protocol))),
                                                      is_among(settings_.proxies));
  // With port 0 the first loop chooses and the others join it. A Unix socket cannot be shared like that.
  Result<Address, std::string> bound = Address{listener.bind, static_cast<std::uint16_t>(listener.port)};
  for (std::size_t i = 0; bound && i < (listener.path.empty() ? loops_.size() : 1); ++i) {
    const std::uint16_t port = bound->port;
    bound = Unexpected{std::string("the loop has stopped")};
    run_on(i, [&] {
      auto actor =
          spawn_on<ProtocolListener>(*loops_[i], *services_[i], terms, session_factory(i, listener, is_further));
      auto& own = *static_cast<ProtocolListener*>(caf::actor_cast<caf::abstract_actor*>(actor));
      bound = own.bind(port);
      if (!bound) return caf::anon_send(actor, StopListening{});
      // Without its port the node would go on leading partitions, which no client could reach.
      const auto lost = [this, name = listener.name] {
        log::error("node", "cannot continue: the listener {} cannot reopen its port", name);
        if (broken_) broken_(name);
      };
      if (listener.protocol == ListenerProtocol::kafka)
        own.close_while([this, i] { return is_cut_off(*services_[i]); }, lost);
      if (!is_further) admins_[i]->note_port(listener.name, bound->port);
      listeners_[i].push_back(actor);
    });
  }
  return bound;
}

SessionFactory Node::session_factory(std::size_t loop, const NamedListener& listener, bool is_further) {
  const bool is_named = is_further && (is_mqtt(listener.protocol) || listener.protocol == ListenerProtocol::extension ||
                                       !listener.advertised.empty());
  const std::string name = (is_named ? listener.name + '@' : "") + std::string(to_string(listener.protocol));
  const bool is_always_local =
      listener.protocol == ListenerProtocol::kafka || listener.protocol == ListenerProtocol::http;
  SessionFactory factory = [=, this](std::unique_ptr<Stream> stream, Admission admission) {
    stream->limit_backlog(budget_, services_[loop]->settings.limits.send_timeout_ms);
    if (is_always_local) return start_session(*services_[loop], name, std::move(stream), std::move(admission));
    take_connection(*services_[loop], name, std::move(stream), std::move(admission));
  };
  return listener.tls ? behind_tls(loop, std::move(factory)) : factory;
}

void Node::take_connection(Services& services, const std::string& listener, std::unique_ptr<Stream> stream,
                           Admission admission) {
  const std::string_view refusal = !has_journals() ? "this node has not joined its cluster yet"
                                   : !services.is_in_cluster
                                       ? std::string_view()
                                       : explain_refusal(*services.member, has_stopped_accepting_);
  if (refusal.empty()) return start_session(services, listener, std::move(stream), std::move(admission));
  const bool is_own_component = listener == "amqp" || listener == "link" || listener == "rocketmq";
  const char* const protocol = is_own_component                   ? listener.c_str()
                               : listener.ends_with("@extension") ? "extension"
                                                                  : "mqtt";
  BRAID_LOG_LIMITED(warning, protocol, {{"peer", stream->peer().text()}}, "refused: {}", refusal);
}

const NamedListener* Node::find_mqtt_listener(std::string_view listener) const {
  static const NamedListener usual[] = {{"mqtt", ListenerProtocol::mqtt},
                                        {"mqtt_websocket", ListenerProtocol::mqtt_websocket}};
  for (const NamedListener& each : usual)
    if (listener == each.name) return &each;
  for (const NamedListener& each : settings_.more_listeners)
    if (is_mqtt(each.protocol) && listener == each.name + '@' + std::string(to_string(each.protocol))) return &each;
  return nullptr;
}

}  // namespace braid
