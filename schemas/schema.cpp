// Braid, Apache-2.0.
#include "schemas/schema.hpp"

#include <algorithm>
#include <array>

#include "schemas/avro/avro.hpp"
#include "schemas/json/json_schema.hpp"
#include "schemas/protobuf/protobuf.hpp"

namespace braid::schemas {
namespace {
constexpr std::array<std::string_view, 3> kLanguages{"AVRO", "JSON", "PROTOBUF"};
/// A record within a record takes four levels.
constexpr std::size_t kMaxJsonDepth = 200;
}  // namespace

std::string_view to_string(Language language) {
  return kLanguages[static_cast<std::size_t>(language)];
}

std::optional<Language> language_named(std::string_view name) {
  const auto at = std::find(kLanguages.begin(), kLanguages.end(), name);
  if (at == kLanguages.end()) return std::nullopt;
  return static_cast<Language>(at - kLanguages.begin());
}

std::unique_ptr<Schema> parse_schema(Language language, std::string_view text, std::span<const Import> imports,
                                     Work& work) {
  work.spend(100 + text.size());
  for (const Import& import : imports) work.spend(100 + import.text.size());
  if (language == Language::avro) return avro::parse(text, imports, work);
  if (language == Language::json) return json::parse(text, imports, work);
  return protobuf::parse(text, imports, work);
}

Json parse_schema_json(std::string_view text) {
  auto json = parse_json(text, kMaxJsonDepth);
  if (!json) invalid("it is not JSON: " + json.error().substr(0, 200));
  return std::move(*json);
}

Json sorted(const Json& value) {
  if (const auto* items = value.get<Json::Array>()) {
    Json::Array result;
    for (const Json& item : *items) result.push_back(sorted(item));
    return result;
  }
  const auto* members = value.get<Json::Object>();
  if (!members) return value;
  Json::Object result;
  for (const auto& [name, member] : *members) result.emplace_back(name, sorted(member));
  std::sort(result.begin(), result.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  return result;
}

std::string in_quotes(std::string_view text) {
  constexpr std::size_t kShownBytes = 200;
  return "'" + std::string(text.substr(0, kShownBytes)) + (text.size() > kShownBytes ? "...'" : "'");
}

}  // namespace braid::schemas
