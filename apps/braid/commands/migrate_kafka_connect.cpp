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
#include "apps/braid/java_properties.hpp"
#include "connect/migrate/translation.hpp"
#include "model/text_file.hpp"
#include "model/utf8.hpp"

namespace braid::cli {
namespace {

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
  const std::string bytes = read_input(file);
  const std::string_view content = without_byte_order_mark(bytes);
  const std::size_t first = content.find_first_not_of(" \t\r\n");
  if (first == std::string::npos) fail(file + " is empty");
  const bool is_properties = content[first] != '{' && content[first] != '[';
  // Properties have no zero bytes either, which is how UTF-16 shows.
  const auto text = decode_text(bytes);
  if (!text && (!is_properties || bytes.find('\0') != std::string::npos)) fail(file + ": " + text.error());
  if (is_properties) {
    const auto properties = read_java_properties(content);
    if (!properties) fail(file + ": " + properties.error());
    return {connect::Settings(properties->begin(), properties->end())};
  }
  const auto json = parse_json(*text);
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
