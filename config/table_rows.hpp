// Braid, Apache-2.0.
//
// What the sources of the table of settings make their rows with.
#pragma once

#include <algorithm>
#include <type_traits>

#include "config/table.hpp"

// Names a field of Settings once, for reading and for writing.
#define BRAID_FIELD(path)       \
  [](auto& settings) -> auto& { \
    return settings.path;       \
  }

namespace braid::rows {

inline constexpr std::int64_t kib = 1ll << 10;
inline constexpr std::int64_t mib = 1ll << 20;
inline constexpr std::int64_t gib = 1ll << 30;
inline constexpr std::int64_t tib = 1ll << 40;
inline constexpr std::int64_t second = 1000;
inline constexpr std::int64_t minute = 60 * second;
inline constexpr std::int64_t hour = 60 * minute;
inline constexpr std::int64_t day = 24 * hour;

// A row with the two accessors made from one lambda that names the field.
template <class Value, class Field>
Setting row(std::string_view name, SettingKind kind, Field field, std::string_view text) {
  Setting setting;
  setting.name = name;
  setting.kind = kind;
  setting.text = text;
  setting.get = [field](const Settings& settings) { return SettingValue(static_cast<Value>(field(settings))); };
  setting.set = [field](Settings& settings, const SettingValue& value) {
    auto& target = field(settings);
    target = static_cast<std::remove_reference_t<decltype(target)>>(std::get<Value>(value));
  };
  return setting;
}

template <class Field>
Setting number(std::string_view name, SettingKind kind, Field field, std::int64_t minimum, std::int64_t maximum,
               std::string_view text) {
  auto setting = row<std::int64_t>(name, kind, field, text);
  setting.minimum = minimum;
  setting.maximum = maximum;
  return setting;
}

template <class Field>
Setting boolean(std::string_view name, Field field, std::string_view text) {
  return row<bool>(name, SettingKind::boolean, field, text);
}
template <class Field>
Setting integer(std::string_view name, Field field, std::int64_t minimum, std::int64_t maximum, std::string_view text) {
  return number(name, SettingKind::integer, field, minimum, maximum, text);
}
template <class Field>
Setting size(std::string_view name, Field field, std::int64_t minimum, std::int64_t maximum, std::string_view text) {
  return number(name, SettingKind::size, field, minimum, maximum, text);
}
template <class Field>
Setting duration(std::string_view name, Field field, std::int64_t minimum, std::int64_t maximum,
                 std::string_view text) {
  return number(name, SettingKind::duration, field, minimum, maximum, text);
}

inline Setting with_special(Setting setting, std::string_view word, std::int64_t value) {
  setting.special = word;
  setting.special_value = value;
  return setting;
}
inline Setting with_default_text(Setting setting, std::string_view text) {
  setting.default_text = text;
  return setting;
}

template <class Field>
Setting choice(std::string_view name, Field field, std::vector<std::string_view> choices, std::string_view text) {
  auto setting = row<std::string>(name, SettingKind::choice, field, text);
  setting.choices = std::move(choices);
  return setting;
}

/// An enum is its name in the settings.
template <class Field>
Setting enumeration(std::string_view name, Field field, std::vector<std::string_view> choices, std::string_view text) {
  Setting setting;
  setting.name = name;
  setting.kind = SettingKind::choice;
  setting.text = text;
  setting.choices = choices;
  setting.get = [field, choices](const Settings& settings) {
    return SettingValue(std::string(choices.at(static_cast<std::size_t>(field(settings)))));
  };
  setting.set = [field, choices](Settings& settings, const SettingValue& value) {
    auto& target = field(settings);
    const auto at = std::find(choices.begin(), choices.end(), std::get<std::string>(value));
    target = static_cast<std::remove_reference_t<decltype(target)>>(at - choices.begin());
  };
  return setting;
}

/// table_security.cpp
void add_security(std::vector<Setting>& table);
void add_tls(std::vector<Setting>& table);
/// table_kafka.cpp
void add_kafka(std::vector<Setting>& table);
/// table_amqp.cpp
void add_amqp(std::vector<Setting>& table);
void add_rocketmq(std::vector<Setting>& table);
/// table_streams.cpp
void add_streams(std::vector<Setting>& table);
void add_mcp(std::vector<Setting>& table);
/// table_mqtt.cpp
void add_mqtt(std::vector<Setting>& table);
void add_mqtt_extensions(std::vector<Setting>& table);

}  // namespace braid::rows
