// Braid, Apache-2.0.
//
// What the registry keeps, and its forms in JSON, which are the same in requests, answers and records. Whatever reads
// JSON here throws Refusal.
#pragma once

#include <compare>

#include "schemas/schema.hpp"

namespace braid::schemas {

using SchemaId = std::int32_t;
using VersionNumber = std::int32_t;

struct SubjectVersion {
  std::string subject;
  VersionNumber version = 0;
  friend auto operator<=>(const SubjectVersion&, const SubjectVersion&) = default;
};

struct Reference {
  std::string name;
  SubjectVersion to;
  friend auto operator<=>(const Reference&, const Reference&) = default;
};

/// What an id stands for.
struct Content {
  Language language = Language::avro;
  std::string text;
  std::vector<Reference> references;
  std::string metadata, rule_set;  ///< texts of JSON that only clients understand; empty: none
  friend bool operator==(const Content&, const Content&) = default;
};
Content read_content(const Json& object);
void add_content(Json::Object& object, const Content& content);
/// A UUID of its MD5, as Confluent makes it.
std::string guid_of(const Content& content);

/// Who has to read whom.
struct Level {
  std::string_view name;
  bool new_reads_old, old_reads_new, is_transitive;
};
/// In any case of letters; null when there is none.
const Level* level_named(std::string_view name);

struct Config {
  const Level* level = nullptr;  ///< null: not set
  std::optional<bool> normalize;
};
void add_config(Json::Object& object, const Config& config, const char* name_of_level = "compatibilityLevel");

enum class Mode : std::uint8_t { read_write, read_only, read_only_override, import };
std::string_view to_string(Mode mode);
std::optional<Mode> mode_named(std::string_view name);

/// Null when it is missing, or JSON's null.
const Json* member_of(const Json& object, std::string_view name);
/// 0 when it is missing.
std::int32_t number_in(const Json& object, std::string_view name);

}  // namespace braid::schemas
