// Braid, Apache-2.0.
//
// Config and mode, of the registry and of a subject, which need not have a version.
#include <algorithm>

#include "schemas/registry/call.hpp"

namespace braid::schemas {
namespace {

Json config_json(const Config& config, const char* name_of_level = "compatibilityLevel") {
  Json::Object object;
  add_config(object, config, name_of_level);
  return object;
}

Json mode_json(Mode mode) {
  return Json::Object{{"mode", to_string(mode)}};
}

/// A subject that has nothing of its own says so, unless the registry's is asked for.
bool wants_own(const Call& call) {
  return !call.request.names.empty() && !call.flag("defaultToGlobal");
}

bool has_versions(const Tables& tables, const std::string& subject) {
  if (!subject.empty()) return latest_of(tables.versions(subject)).has_value();
  return std::any_of(tables.subjects().begin(), tables.subjects().end(),
                     [](const auto& one) { return latest_of(one.second).has_value(); });
}

}  // namespace

Json get_config(Call& call) {
  if (wants_own(call) && !call.tables.own_config(call.subject()))
    throw Refusal{Code::no_subject_config,
                  "Subject " + call.shown_subject() + " does not have subject-level compatibility configured"};
  return config_json(call.tables.config(call.subject()));
}

Json set_config(Call& call) {
  const auto* members = call.request.body->get<Json::Object>();
  if (!members) throw Refusal{Code::invalid_level, "The body is not a JSON object"};
  Config given;
  for (const auto& [name, value] : *members) {
    if (value.get<std::nullptr_t>()) continue;
    if (name == "compatibility" || name == "compatibilityLevel") {
      given.level = level_named(call.request.body->text(name));
      if (!given.level)
        throw Refusal{
            Code::invalid_level,
            "Invalid compatibility level. There are NONE, and BACKWARD, FORWARD and FULL with or without _TRANSITIVE"};
    } else if (name == "normalize" && value.get<bool>()) {
      given.normalize = *value.get<bool>();
    } else {
      throw Refusal{Code::not_permitted,
                    "The setting " + in_quotes(name) + " is not supported; there are compatibility and normalize"};
    }
  }
  call.demand_writable();
  const auto before = call.tables.own_config(call.subject());
  if (!before) call.demand_room();
  Config config = before.value_or(Config{});
  if (given.level) config.level = given.level;
  if (given.normalize) config.normalize = given.normalize;
  call.records = {config_record(call.subject(), config)};
  return config_json(given, "compatibility");
}

Json delete_config(Call& call) {
  if (!call.request.names.empty() && !call.tables.own_config(call.subject())) call.throw_no_subject();
  call.demand_writable();
  call.records = {config_record(call.subject(), std::nullopt)};
  return config_json(call.tables.config(call.subject()));
}

Json get_mode(Call& call) {
  if (wants_own(call) && !call.tables.own_mode(call.subject()))
    throw Refusal{Code::no_subject_mode,
                  "Subject " + call.shown_subject() + " does not have subject-level mode configured"};
  return mode_json(call.tables.mode(call.subject()));
}

Json set_mode(Call& call) {
  const std::string subject = call.subject();
  const auto mode = mode_named(call.request.body->text("mode"));
  if (!mode)
    throw Refusal{Code::invalid_mode, "Invalid mode. There are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT"};
  if (mode == Mode::import && call.tables.mode(subject) != mode && !call.flag("force") &&
      has_versions(call.tables, subject))
    throw Refusal{Code::not_permitted, "Cannot import since found existing subjects"};
  if (!subject.empty() && !call.tables.own_mode(subject)) call.demand_room();
  call.records = {mode_record(subject, mode)};
  return mode_json(*mode);
}

Json delete_mode(Call& call) {
  const auto before = call.tables.own_mode(call.subject());
  if (!before && !call.request.names.empty()) call.throw_no_subject();
  call.records = {mode_record(call.subject(), std::nullopt)};
  return mode_json(before.value_or(Mode::read_write));
}

}  // namespace braid::schemas
