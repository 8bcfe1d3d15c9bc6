// Braid, Apache-2.0.
#include "connect/migrate/draft.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>

namespace braid::connect::migrate {

std::optional<std::string> Draft::take(const std::string& option) {
  auto node = open_.extract(option);
  if (!node) return std::nullopt;
  findings_.push_back({option, Outcome::carried, ""});
  std::string& value = node.mapped();
  // Kafka Connect's providers name a file or secret, and a key in it.
  const bool is_reference = value.starts_with("${") && value.ends_with('}') && value.find(':') != std::string::npos;
  if (is_reference && (!value.starts_with("${env:") || std::ranges::count(value, ':') > 1))
    refuse(option, "Braid has no config providers; use ${env:NAME}, or ${file:PATH} in the translated connector");
  return std::move(value);
}

std::optional<std::string> Draft::take_any(std::initializer_list<std::string> options) {
  std::optional<std::string> first;
  for (const std::string& option : options)
    if (std::optional<std::string> value = take(option); !first) first = std::move(value);
  return first;
}

std::string Draft::choose(const std::string& option, std::initializer_list<std::string_view> choices) {
  std::string value = lower_case(take(option).value_or(std::string(*choices.begin())));
  if (std::ranges::find(choices, value) != choices.end()) return value;
  std::string known;
  for (const std::string_view choice : choices) known.append(known.empty() ? "" : ", ").append(choice);
  refuse(option, "only these values translate: " + known);
  return std::string(*choices.begin());
}

bool Draft::flag(const std::string& option, bool usual) {
  return choose(option, {usual ? "true" : "false", usual ? "false" : "true"}) == "true";
}

bool Draft::carry(const std::string& option, const std::string& setting) {
  std::optional<std::string> value = take(option);
  if (!value) return false;
  settings[setting] = std::move(*value);
  note(option, Outcome::carried, "as " + setting);
  return true;
}

void Draft::note(const std::string& option, Outcome outcome, std::string detail) {
  open_.erase(option);
  std::erase_if(findings_,
                [&](const Finding& each) { return each.option == option && each.outcome == Outcome::carried; });
  if (outcome == Outcome::carried && std::ranges::count(findings_, option, &Finding::option) != 0) return;
  findings_.push_back({option, outcome, std::move(detail)});
}

void Draft::note_given(std::initializer_list<std::string_view> options, Outcome outcome, const std::string& detail) {
  std::vector<std::string> given;
  for (const auto& [name, value] : open_)
    for (const std::string_view option : options)
      if (option.ends_with('*') ? name.starts_with(option.substr(0, option.size() - 1)) : name == option)
        given.push_back(name);
  for (const std::string& name : given) note(name, outcome, detail);
}

Translation Draft::finish() && {
  note_given({"*"}, Outcome::refused, "Braid has no counterpart of this option");
  std::ranges::stable_sort(findings_, {}, &Finding::option);
  return {std::move(settings), std::move(findings_)};
}

std::string quoted_text(std::string_view text) {
  std::string quoted = "'";
  for (const char each : text) quoted.append(each == '\'' ? 2 : 1, each);
  return quoted + '\'';
}

std::string literal_pattern(std::string text) {
  for (std::size_t at = 0; (at = text.find("${", at)) != std::string::npos; at += 5) text.replace(at, 1, "${$}");
  return text;
}

std::string placeholder_of(const std::string& expression) {
  return "${" + expression + '}';
}

std::string lower_case(std::string text) {
  for (char& each : text) each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return text;
}

std::string simple_name(std::string_view name) {
  return std::string(name.substr(name.rfind('.') + 1));
}

std::optional<std::string> date_format_of(std::string_view java) {
  static constexpr auto kFields = std::to_array<std::pair<std::string_view, std::string_view>>({{"yyyy", "%Y"},
                                                                                                {"YYYY", "%Y"},
                                                                                                {"MM", "%m"},
                                                                                                {"dd", "%d"},
                                                                                                {"HH", "%H"},
                                                                                                {"mm", "%M"},
                                                                                                {"ss", "%S"},
                                                                                                {"SSS", "%3N"},
                                                                                                {"Z", "%z"}});
  std::string format;
  for (bool is_quoted = false; !java.empty();) {
    const char first = java.front();
    const bool is_field = !is_quoted && std::isalpha(static_cast<unsigned char>(first)) != 0;
    const std::string_view run = java.substr(0, is_field ? java.find_first_not_of(first) : 1);
    if (first == '%' || java.starts_with("''")) return std::nullopt;
    java.remove_prefix(run.size());
    if (first == '\'') is_quoted = !is_quoted;
    if (!is_field && first != '\'') format += first;
    if (!is_field) continue;
    const auto* const field = std::ranges::find_if(kFields, [&](const auto& each) { return each.first == run; });
    if (field == kFields.end()) return std::nullopt;
    format += field->second;
  }
  return format;
}

Converter take_converter(Draft& draft, const std::string& part) {
  const std::string option = part + ".converter";
  const std::string name = simple_name(draft.take(option).value_or(""));
  draft.note_given({option + ".schema.registry.*", option + ".basic.auth.*"}, Outcome::not_needed,
                   "Braid reads schemas from its own registry");
  if (name == "JsonConverter")
    return draft.flag(option + ".schemas.enable", true) ? Converter::json_with_schema : Converter::json;
  draft.note_given({option + ".schemas.enable"}, Outcome::not_needed,
                   "it applies only to a JsonConverter that the connector names");
  if (name == "AvroConverter" || name == "ProtobufConverter" || name == "JsonSchemaConverter") {
    draft.note_given({option + ".key.subject.name.strategy", option + ".value.subject.name.strategy"},
                     Outcome::not_needed, "a record names its schema");
    return Converter::registry;
  }
  if (name == "StringConverter" || name == "ByteArrayConverter") return Converter::raw;
  if (!name.empty())
    draft.refuse(option, "only the JSON, Avro, Protobuf, JSON Schema, string and byte array converters translate");
  draft.note_given({option + ".*"}, Outcome::not_needed, "it belongs to a converter that is not used");
  return Converter::unknown;
}

void decode_value(Draft& draft, Converter converter, bool knows_debezium) {
  if (converter == Converter::registry || converter == Converter::unknown) draft.settings["from.decode"] = "true";
  draft.is_schemaless = converter == Converter::json;
  if (converter == Converter::raw) return;
  // The worker's converter is not part of a connector's configuration, so each record has to show it.
  const char* const form = converter == Converter::json_with_schema ? "'schema'"
                           : converter == Converter::unknown        ? "'either'"
                                                                    : "'json'";
  draft.record.value = std::string("connect_value(") + form + (knows_debezium ? ", 'debezium')" : ")");
}

}  // namespace braid::connect::migrate
