// Braid, Apache-2.0.
//
// From what a user has written to a connector that can run: settings are checked by their preset's schema, all
// mistakes at once. References to secrets stay as they are until a driver is opened, on its thread.
#pragma once

#include "config/name_pattern.hpp"
#include "config/secrets.hpp"
#include "connect/driver/pattern.hpp"
#include "connect/runtime/presets.hpp"

namespace braid::connect {

/// As they were given, with dots for what was nested.
using Settings = Options::Values;

struct Mistake {
  std::string option, text;
  int line = 0, column = 0;  ///< 0: it has not come in a file
};

/// For any thread.
struct Plan {
  Settings given;
  const Preset* preset;
  Options options;  ///< without what references stand for
  std::string name = {}, dead_letters = {};
  std::optional<Condition> filter = {};
  std::optional<Pattern> transform = {};
  // Of a sink.
  std::vector<std::string> topics = {}, names = {};
  std::optional<NamePattern> topic_pattern = {};
  // Of a source.
  std::optional<Pattern> to = {};
  bool is_to_name = false;
};
using PlanRef = std::shared_ptr<const Plan>;

/// It may take milliseconds.
Result<PlanRef, std::vector<Mistake>> make_plan(const Settings& given);

/// Before version 0.1.0, times without a zone were left to the target. This says so where a definition is silent.
Settings with_earlier_time_zone(Settings stored);

/// Of the process, before any connector starts: `${file:PATH}` has to lie below it.
void set_secrets_folder(std::string folder);
/// Reads a file below that folder. Throws Unavailable.
std::string read_secret_file(const std::string& path);
/// Reads files. `secrets` gets what nobody may see. Throws Unavailable.
Options resolve_options(const Plan& plan, std::vector<std::string>& secrets);

/// For anybody's eyes: references stay, and secrets that were written out are hidden.
Settings shown_settings(const Settings& given);

Json settings_json(const Settings& settings);
/// Of an object whose members are texts, numbers, true or false. Nothing when it is none.
std::optional<Settings> settings_from(const Json& object);

/// One connector, or `connectors:` with a list of them (plan_file.cpp).
Result<std::vector<PlanRef>, std::vector<Mistake>> read_plans(std::string_view yaml);
/// The options of one connector by their full names, whether or not they are valid and complete.
Result<Settings, std::vector<Mistake>> read_settings(std::string_view yaml);
/// "line 3, column 7: port: expected ..."; one in each line.
std::string describe_mistakes(std::span<const Mistake> mistakes);

}  // namespace braid::connect
