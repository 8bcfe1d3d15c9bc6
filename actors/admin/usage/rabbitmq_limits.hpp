// Braid, Apache-2.0.
//
// RabbitMQ's limits of virtual hosts and users are quotas under other names: "max-queues" is max_queues.
#pragma once

#include <algorithm>
#include <array>

#include "config/json.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid {

struct RabbitmqLimits {
  std::string_view entity;  ///< The type of the quota's entity.
  std::string_view field;   ///< What RabbitMQ's answers call it.
  std::array<std::string_view, 2> keys;

  static std::string quota_key(std::string_view key) {
    std::string quota(key);
    std::ranges::replace(quota, '-', '_');
    return quota;
  }

  /// By the name of the virtual host or the user.
  std::map<std::string, Json::Object> find_all(const ClientQuotas& quotas) const {
    std::map<std::string, Json::Object> found;
    for (const auto& [who, values] : quotas) {
      if (who.size() != 1 || who.begin()->first != entity || !who.begin()->second) continue;
      for (const std::string_view key : keys)
        if (const auto value = values.find(quota_key(key)); value != values.end())
          found[*who.begin()->second].emplace_back(key, static_cast<std::int64_t>(value->second));
    }
    return found;
  }

  /// Without a value the limit is removed. Any negative value means that there is none, as in RabbitMQ.
  Result<QuotaChange, std::string> change(const std::string& name, std::string_view key, const Json* value) const {
    if (key != keys[0] && key != keys[1])
      return Unexpected{"the limits are " + std::string(keys[0]) + " and " + std::string(keys[1])};
    const std::int64_t* number = value ? value->get<std::int64_t>() : nullptr;
    if (value && !number) return Unexpected{"the value of " + std::string(key) + " must be a whole number"};
    QuotaChange made;
    made.entity.emplace(entity, name);
    made.edits.push_back({quota_key(key), std::nullopt});
    if (number) made.edits.back().value = static_cast<double>(std::max<std::int64_t>(*number, -1));
    return made;
  }
};

inline constexpr RabbitmqLimits kVhostLimits{kQuotaTenant, "vhost", {"max-connections", "max-queues"}};
inline constexpr RabbitmqLimits kUserLimits{kQuotaUser, "user", {"max-connections", "max-channels"}};

}  // namespace braid
