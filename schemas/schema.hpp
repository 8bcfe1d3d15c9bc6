// Braid, Apache-2.0.
//
// A schema of any of the three languages, read and checked: what the registry needs to know of it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/json.hpp"
#include "schemas/errors.hpp"

namespace braid::schemas {

enum class Language : std::uint8_t { avro, json, protobuf };
/// AVRO, JSON, PROTOBUF.
std::string_view to_string(Language language);
std::optional<Language> language_named(std::string_view name);

inline constexpr std::size_t kMaxSchemaBytes = 1 << 20;
/// Of a type with its namespace. Each use of a type costs as much.
inline constexpr std::size_t kMaxNameBytes = 512;

/// Another schema that this one may use, by the name that it has for it.
struct Import {
  std::string_view name, text;
};

/// A reason why a reader cannot read what a writer writes.
struct Break {
  std::string kind;  ///< Confluent's word for it, such as TYPE_MISMATCH
  std::string path;
  std::string what;
};
using Breaks = std::vector<Break>;
/// Nobody looks for more.
inline constexpr std::size_t kMaxBreaks = 20;

/// Everything here throws Refusal.
class Schema {
 public:
  virtual ~Schema() = default;
  /// As it is kept and handed out.
  virtual std::string text() const = 0;
  /// Equal for schemas that differ in spelling only.
  virtual std::string identity() const { return text(); }
  /// A text that is equal also for schemas that say the same in another order.
  virtual std::string normalized(Work& work) const = 0;
  /// For `format=resolved`, which only Avro has: the text with each imported type defined where it is first used.
  virtual std::string resolved(Work&) const { return text(); }
  /// For `format=serialized`, which only Protobuf has.
  virtual std::string serialized() const { return text(); }
  /// Nothing when this one reads all that `writer`, of the same language, writes.
  virtual Breaks breaks_reading(const Schema& writer, Work& work) const = 0;
};

/// `imports`: each behind those that it uses itself.
std::unique_ptr<Schema> parse_schema(Language language, std::string_view text, std::span<const Import> imports,
                                     Work& work);

/// For the two languages that are written in JSON.
Json parse_schema_json(std::string_view text);
/// With the members of all objects in the order of their names.
Json sorted(const Json& value);
/// What a client has written, cut to a length that a message may have, in quotes.
std::string in_quotes(std::string_view text);

}  // namespace braid::schemas
