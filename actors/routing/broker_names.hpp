// Braid, Apache-2.0.
//
// Which MQTT names are the broker's own.
#pragma once

#include <string_view>

#include "codecs/mqtt/topic.hpp"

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

inline constexpr std::string_view kEventsPrefix = "$events/", kDelayedPrefix = "$delayed/";

/// Client identifiers of the sessions that bridges have here (actors/mqtt_bridge/).
inline constexpr std::string_view kBridgeClientPrefix = "$bridge/";

/// "$queue/FILTER" and "$exclusive/FILTER" are shared subscriptions in groups of these names; the second has room for
/// one member.
inline constexpr std::string_view kQueueGroup = "$queue", kExclusiveGroup = "$exclusive";

/// Of a whole filter, whose group may have a tenant in front.
inline bool is_exclusive(std::string_view filter) {
  const auto shared = split_shared(filter);
  return shared && shared->group.substr(shared->group.find('.') + 1) == kExclusiveGroup;
}

/// Whether a client may publish there.
inline bool is_open_to_clients(std::string_view name) {
  return is_broker_topic(name) ? is_bridge_state(name) : !name.starts_with(kEventsPrefix);
}

}  // namespace braid::mqtt
