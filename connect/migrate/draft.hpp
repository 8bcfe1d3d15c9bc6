// Braid, Apache-2.0.
//
// A translation in progress: the options that have not been looked at, and the settings and findings so far.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/migrate/translation.hpp"

namespace braid::connect::migrate {

/// This is how a key or value is serialized in its topic.
enum class Converter : std::uint8_t { unknown, json, json_with_schema, registry, raw };

/// These are expressions of the rule language for a record, after the converters and transforms so far.
struct RecordExpressions {
  std::string value = "payload";
  std::string topic = "topic";
  std::vector<std::string> conditions = {};  ///< A record is skipped unless it meets all of them.
};

class Draft {
 public:
  explicit Draft(Settings config) : open_(std::move(config)) {}

  bool has(std::string_view option) const { return open_.contains(option); }
  /// Returns the option's value. It counts as carried unless `note` says something else about it.
  std::optional<std::string> take(const std::string& option);
  /// Takes all of these aliases, and returns the first value.
  std::optional<std::string> take_any(std::initializer_list<std::string> options);
  /// Returns the value in lower case, and refuses one that is not among `choices`, of which the first is the default.
  std::string choose(const std::string& option, std::initializer_list<std::string_view> choices);
  bool flag(const std::string& option, bool usual);
  /// Takes the option, and sets `setting` to its value if it is given.
  bool carry(const std::string& option, const std::string& setting);

  void note(const std::string& option, Outcome outcome, std::string detail);
  void refuse(const std::string& option, std::string detail) { note(option, Outcome::refused, std::move(detail)); }
  /// Notes those of the options that are given. A name that ends in `*` is a prefix.
  void note_given(std::initializer_list<std::string_view> options, Outcome outcome, const std::string& detail);

  /// Refuses the options that nothing has taken.
  Translation finish() &&;

  Settings settings;
  RecordExpressions record;
  bool skips_deletions = false;  ///< A source leaves them out.
  bool deletes_rows = false;     ///< A tombstone deletes a row of a table.
  bool is_schemaless = false;    ///< The Java connector gets values without schemas.

 private:
  Settings open_;
  std::vector<Finding> findings_;
};

/// Returns a string constant of the rule language.
std::string quoted_text(std::string_view text);
/// Returns a pattern for the text, and one for the expression.
std::string literal_pattern(std::string text);
std::string placeholder_of(const std::string& expression);
std::string lower_case(std::string text);
/// Returns the part of a Java class name after the last dot.
std::string simple_name(std::string_view name);
/// Translates a Java date format for `format_date`. Returns nothing if it has a letter without a counterpart.
std::optional<std::string> date_format_of(std::string_view java);

// Each translates one kind of connector.
void translate_jdbc_sink(Draft& draft, bool is_debezium);
void translate_s3_sink(Draft& draft);
void translate_debezium_source(Draft& draft);

enum class Side : std::uint8_t { object_sink, table_sink, source };
/// Applies the option `transforms` to `draft.record`.
void translate_transforms(Draft& draft, Side side);

/// `part` is `key` or `value`.
Converter take_converter(Draft& draft, const std::string& part);
/// Makes `draft.record.value` the record's value without its serialization, for a sink.
void decode_value(Draft& draft, Converter converter, bool knows_debezium = false);

}  // namespace braid::connect::migrate
