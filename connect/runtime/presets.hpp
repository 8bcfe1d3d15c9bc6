// Braid, Apache-2.0.
//
// All types of connectors, and the options that each has: the runtime's, its driver's, and its own.
#pragma once

#include "config/json.hpp"
#include "connect/driver/driver.hpp"

namespace braid::connect {

/// By name.
std::span<const Preset> presets();
/// Null when there is none.
const Preset* find_preset(std::string_view name);

inline bool is_sink(const Preset& preset) {
  return preset.driver->open_sink != nullptr;
}
inline const char* direction_of(const Preset& preset) {
  return is_sink(preset) ? "sink" : "source";
}

/// Those that all sinks, or all sources, have.
std::vector<Option> runtime_options(bool of_sinks);
std::vector<Option> schema_of(const Preset& preset);
/// Also by "prefix.*". Null when there is none.
const Option* find_option(std::span<const Option> schema, std::string_view name);
/// As a user would write it; nothing when it has to be given.
std::optional<std::string_view> usual_of(const Preset& preset, const Option& option);
/// "a duration from 1ms to 1h"
std::string expectation_of(const Option& option);

Json preset_json(const Preset& preset, bool with_options);
/// The tables at the end of docs/connectors.md.
std::string reference_of_presets();

}  // namespace braid::connect
