// Braid, Apache-2.0.
#include "schemas/registry/types.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "security/crypto.hpp"

namespace braid::schemas {
namespace {

constexpr Level kLevels[] = {{"NONE", false, false, false},
                             {"BACKWARD", true, false, false},
                             {"BACKWARD_TRANSITIVE", true, false, true},
                             {"FORWARD", false, true, false},
                             {"FORWARD_TRANSITIVE", false, true, true},
                             {"FULL", true, true, false},
                             {"FULL_TRANSITIVE", true, true, true}};
constexpr std::array<std::string_view, 4> kModes{"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"};

bool is_spelled(std::string_view given, std::string_view capitals) {
  return std::equal(given.begin(), given.end(), capitals.begin(), capitals.end(),
                    [](char a, char b) { return (a >= 'a' && a <= 'z' ? a - 32 : a) == b; });
}

std::string object_text(const Json& object, std::string_view name) {
  const Json* member = member_of(object, name);
  if (member && !member->get<Json::Object>()) invalid(in_quotes(name) + " is not an object");
  return member ? to_json(sorted(*member)) : "";
}

}  // namespace

const Json* member_of(const Json& object, std::string_view name) {
  const Json* member = object.find(name);
  return member && !member->get<std::nullptr_t>() ? member : nullptr;
}

std::int32_t number_in(const Json& object, std::string_view name) {
  const Json* member = member_of(object, name);
  if (!member) return 0;
  const auto* number = member->get<std::int64_t>();
  if (!number || !std::in_range<std::int32_t>(*number)) invalid(in_quotes(name) + " is not a 32-bit integer");
  return static_cast<std::int32_t>(*number);
}

Content read_content(const Json& object) {
  const auto language = member_of(object, "schemaType") ? language_named(object.text("schemaType")) : Language::avro;
  if (!language) invalid("the schemaType must be AVRO, JSON or PROTOBUF");
  Content content{
      *language, object.text("schema"), {}, object_text(object, "metadata"), object_text(object, "ruleSet")};
  if (content.text.empty()) invalid("it is empty");
  for (const Json& reference : object.items("references"))
    content.references.push_back(
        {reference.text("name"), {reference.text("subject"), number_in(reference, "version")}});
  return content;
}

void add_content(Json::Object& object, const Content& content) {
  if (content.language != Language::avro) object.emplace_back("schemaType", to_string(content.language));
  Json::Array references;
  for (const auto& [name, to] : content.references)
    references.emplace_back(Json::Object{{"name", name}, {"subject", to.subject}, {"version", to.version}});
  if (!references.empty()) object.emplace_back("references", std::move(references));
  if (!content.metadata.empty()) object.emplace_back("metadata", parse_schema_json(content.metadata));
  if (!content.rule_set.empty()) object.emplace_back("ruleSet", parse_schema_json(content.rule_set));
  object.emplace_back("schema", content.text);
}

std::string guid_of(const Content& content) {
  std::string all = content.text;
  for (const auto& [name, to] : content.references) {
    all.append(name).append(to.subject);
    for (int shift = 24; shift >= 0; shift -= 8) all += static_cast<char>(to.version >> shift);
  }
  std::string guid;
  for (const char byte : security::digest(security::Hash::md5, all + content.metadata + content.rule_set)) {
    if (guid.size() == 8 || guid.size() == 13 || guid.size() == 18 || guid.size() == 23) guid += '-';
    for (const int shift : {4, 0}) guid += "0123456789abcdef"[(byte >> shift) & 15];
  }
  return guid;
}

const Level* level_named(std::string_view name) {
  for (const Level& level : kLevels)
    if (is_spelled(name, level.name)) return &level;
  return nullptr;
}

void add_config(Json::Object& object, const Config& config, const char* name_of_level) {
  if (config.normalize) object.emplace_back("normalize", *config.normalize);
  if (config.level) object.emplace_back(name_of_level, config.level->name);
}

std::string_view to_string(Mode mode) {
  return kModes[static_cast<std::size_t>(mode)];
}

std::optional<Mode> mode_named(std::string_view name) {
  for (std::size_t i = 0; i < kModes.size(); ++i)
    if (is_spelled(name, kModes[i])) return static_cast<Mode>(i);
  return std::nullopt;
}

}  // namespace braid::schemas
