// Braid, Apache-2.0.
//
// Which ports a listener opens follows from four settings; who checks, binds or describes them asks here.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "config/settings.hpp"

namespace braid {

/// In the order of ListenerProtocol.
inline constexpr std::array<std::string_view, 7> kListenerProtocols{"mqtt", "mqtt_websocket", "kafka",   "amqp",
                                                                    "http", "extension",      "rocketmq"};

constexpr std::string_view to_string(ListenerProtocol protocol) {
  return kListenerProtocols[static_cast<std::size_t>(protocol)];
}

constexpr bool is_mqtt(ListenerProtocol protocol) {
  return protocol == ListenerProtocol::mqtt || protocol == ListenerProtocol::mqtt_websocket;
}

struct ListenerPort {
  std::uint16_t number = 0;  ///< 0: any free one
  bool encrypted = false;
};

inline std::vector<ListenerPort> ports_of(const ListenerSettings& listener, const TlsSettings& tls) {
  std::vector<ListenerPort> ports;
  if (!listener.enabled) return ports;
  if (listener.port != kPortOff) ports.push_back({static_cast<std::uint16_t>(listener.port), false});
  if (listener.tls_port != kPortOff && tls.is_set())
    ports.push_back({static_cast<std::uint16_t>(listener.tls_port), true});
  return ports;
}

/// All ports and sockets that the settings ask for. A protocol's own are called "mqtt" and "mqtt_tls", and so on.
inline std::vector<NamedListener> all_listeners(const Settings& settings) {
  using enum ListenerProtocol;
  const std::pair<ListenerProtocol, const ListenerSettings&> own[] = {
      {mqtt, settings.mqtt},         {mqtt_websocket, settings.mqtt_websocket},
      {kafka, settings.kafka},       {amqp, settings.amqp},
      {rocketmq, settings.rocketmq}, {http, settings.http}};
  std::vector<NamedListener> all;
  for (const auto& [protocol, listener] : own)
    for (const ListenerPort port : ports_of(listener, settings.tls))
      all.push_back({.name = std::string(to_string(protocol)) + (port.encrypted ? "_tls" : ""),
                     .protocol = protocol,
                     .bind = listener.bind,
                     .port = port.number,
                     .tls = port.encrypted,
                     .proxy_protocol = listener.proxy_protocol});
  all.insert(all.end(), settings.more_listeners.begin(), settings.more_listeners.end());
  return all;
}

}  // namespace braid
