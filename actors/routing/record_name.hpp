// Braid, Apache-2.0.
//
// The MQTT topic under which subscribers get a stored record. Routers apply the same rule, without the copies.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "actors/log/services.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

/// The result includes the tenant.
inline std::string name_of_record(std::optional<std::string_view> key, const Topic& topic,
                                  const LogServices& services) {
  const std::uint32_t levels = std::max(default_max_topic_levels, services.settings.mqtt_protocol.max_topic_levels);
  if (!key || check_topic_name(*key, levels) != TopicFault::none) return topic.name;
  if (services.routes.belongs(*key, topic)) return std::string(*key);
  return services.routes.belongs_within(*key, topic) ? whole_name_of_key(*key, topic).str() : topic.name;
}

}  // namespace braid::mqtt
