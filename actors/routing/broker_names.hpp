// Braid, Apache-2.0.
//
// Which MQTT names are the broker's own.
#pragma once

#include <string_view>

namespace braid::mqtt {

/// Names under $SYS are the broker's.
inline bool is_broker_topic(std::string_view name) {
  constexpr std::string_view root = "$SYS";
  return name.starts_with(root) && (name.size() == root.size() || name[root.size()] == '/');
}

/// "$SYS/broker/connection/NAME/state": there a bridge says whether it is connected, to whom it connects as well.
/// Mosquitto lets any client, since a bridge of MQTT 5 does not say what it is.
inline bool is_bridge_state(std::string_view name) {
  constexpr std::string_view begin = "$SYS/broker/connection/", end = "/state";
  if (name.size() <= begin.size() + end.size() || !name.starts_with(begin) || !name.ends_with(end)) return false;
  return name.substr(begin.size(), name.size() - begin.size() - end.size()).find('/') == std::string_view::npos;
}

/// Whether a client may publish there.
inline bool is_open_to_clients(std::string_view name) {
  return !is_broker_topic(name) || is_bridge_state(name);
}

}  // namespace braid::mqtt
