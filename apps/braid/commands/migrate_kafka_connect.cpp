// Braid, Apache-2.0.
//
// `braid migrate kafka-connect` translates the configurations of Kafka Connect connectors into a file of connectors.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "connect/migrate/translation.hpp"

namespace braid::cli {
namespace {

std::string trimmed(std::string text) {
  return text.erase(text.find_last_not_of(" \t\r") + 1).erase(0, text.find_first_not_of(" \t"));
}

/// Reads the Java properties file of a standalone worker. Of its escapes, only those that stand for themselves are
/// known.
connect::Settings read_properties(const std::string& file, const std::string& text) {
  connect::Settings config;
  std::string entry;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find_first_of("\r\n", at), text.size());
    const std::string line = trimmed(text.substr(at, end - at));
    at = end + (text.compare(end, 2, "\r\n") == 0 ? 2 : 1);
    if (entry.empty() && (line.empty() || line[0] == '#' || line[0] == '!')) continue;
    bool is_escaped = false;
    for (const char each : line) {
      if (is_escaped && std::string_view("utnrf").find(each) != std::string_view::npos)
        fail(file + ": the escape \\" + each + " is not supported; give the configuration as JSON");
      is_escaped = !is_escaped && each == '\\';
      if (!is_escaped) entry += each;
    }
    if (is_escaped && at <= text.size()) continue;
    const std::size_t separator = entry.find_first_of("=:");
    if (separator == std::string::npos) fail(file + ": expected JSON, or a NAME=VALUE in each line");
    config[trimmed(entry.substr(0, separator))] = trimmed(entry.substr(separator + 1));
    entry.clear();
  }
  return config;
}

/// Reads a configuration, the body of `POST /connectors`, a list of those, or the answer to `GET
/// /connectors?expand=info`.
void add_configs(const std::string& file, const Json& json, std::vector<connect::Settings>& configs) {
  if (const auto* list = json.get<Json::Array>()) {
    for (const Json& each : *list) add_configs(file, each, configs);
    return;
  }
  const Json* const inner = json.find("config");
  if (std::optional<connect::Settings> config = connect::settings_from(inner ? *inner : json);
      config && config->contains("connector.class")) {
    if (inner && json.find("name")) config->try_emplace("name", json.text("name"));
    configs.push_back(std::move(*config));
    return;
  }
  const auto* const by_name = json.get<Json::Object>();
  if (!by_name || by_name->empty()) fail(file + ": expected a connector's configuration, with a connector.class");
  for (const auto& [name, each] : *by_name) {
    if (!each.find("info")) fail(file + ": expected a connector's configuration, with a connector.class");
    add_configs(file, *each.find("info"), configs);
  }
}

std::vector<connect::Settings> read_configs(const std::string& file) {
  std::string text = read_input(file);
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string::npos) fail(file + " is empty");
  if (text[first] != '{' && text[first] != '[') return {read_properties(file, text)};
  const auto json = parse_json(text);
  if (!json) fail(file + " is not valid JSON");
  std::vector<connect::Settings> configs;
  add_configs(file, *json, configs);
  return configs;
}

/// The name and the type come first.
Json connector_json(const connect::Settings& settings) {
  Json::Object connector{{"name", settings.at("name")}, {"type", settings.at("type")}};
  for (const auto& [name, value] : settings)
    if (name != "name" && name != "type") connector.emplace_back(name, value);
  return connector;
}

}  // namespace

void migrate_kafka_connect(Call& call) {
  constexpr std::array kOutcomes{"carried", "not needed", "differs", "refused"};
  Json::Array findings, connectors, translated, refused;
  for (const std::string& file : call.operands)
    for (const connect::Settings& config : read_configs(file)) {
      const std::string name = config.contains("name") ? config.at("name") : file;
      const connect::migrate::Translation translation = connect::migrate::translate(config);
      for (const auto& [option, outcome, detail] : translation.findings)
        findings.push_back(Json::Object{{"connector", name},
                                        {"option", option},
                                        {"outcome", kOutcomes.at(static_cast<std::size_t>(outcome))},
                                        {"detail", detail}});
      const bool is_translated = translation.refusals().empty();
      (is_translated ? translated : refused).emplace_back(name);
      if (is_translated) connectors.push_back(connector_json(translation.settings));
    }
  const bool writes = call.has("write") && !connectors.empty();
  if (writes && exists(call.text("write"))) fail("'" + call.text("write") + "' already exists");
  if (writes) replace_file(call.text("write"), to_yaml(Json::Object{{"connectors", connectors}}));

  call.show(Json::Object{{"options", findings}, {"translated", translated}, {"refused", refused}}, [&] {
    print_items(call.out, findings, {"connector", "option", "outcome", "detail"});
    const std::string count = counted(static_cast<std::int64_t>(translated.size()), "connector");
    if (!connectors.empty())
      call.out << '\n'
               << (writes ? "wrote " + count + " to " + call.text("write") : "--write FILE writes " + count) << '\n';
  });
  if (!refused.empty())
    fail(counted(static_cast<std::int64_t>(refused.size()), "connector") +
         " cannot be translated because of the refused options");
}

}  // namespace braid::cli
