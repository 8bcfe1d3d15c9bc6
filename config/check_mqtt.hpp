// Braid, Apache-2.0.
//
// The part of check.hpp that is about MQTT's names, patterns, bans and bridges.
#pragma once

#include "config/check.hpp"

namespace braid {

void check_mqtt(const MqttSettings& settings, std::vector<SettingsConflict>& conflicts);

/// What a packet can carry as a string.
bool is_mqtt_text(std::string_view text);
/// Of listeners and bridges: 1 to 64 of [a-zA-Z0-9._-].
bool is_plain_name(std::string_view name);

}  // namespace braid
