// Braid, Apache-2.0.
//
// What the drivers of databases all make of a message's values, and of lists in their options.
#pragma once

#include "connect/driver/pattern.hpp"

namespace braid::connect::database {

/// A text as it is, a number with the digits that it came with, anything else as JSON.
std::string text_of(const Json& value);

/// The fields of an object, which may still be a text. Throws Refused for anything else.
Json::Object fields_of(Json value);

/// What the pattern picks from a message. An explicit null asks for a deletion. Throws Refused if the message has no
/// such value.
Json row_of(const Pattern& pattern, const ItemView& view);

/// For what says where a message goes. Throws Refused for a computed number beyond 2^63: it has been rounded, and
/// would name the place of its neighbours too.
void expect_exact_key(const Json& key);
/// The same of each placeholder in a key, and for one that is missing or null: all messages that lack it would get one
/// key, and take each other's place.
void expect_own_key(const Pattern& key, const ItemView& view);

/// A header of the change stream: {"column": [offset, length]} for the JSON columns whose text in the payload has to be
/// copied as it is, because reading it loses its layout, or makes an SQL NULL of a JSON null.
inline constexpr std::string_view kJsonColumnsHeader = "braid.json-columns";

/// The parts between the separators, without blanks around them, and without the empty ones.
std::vector<std::string> parts_of(std::string_view list, char separator = ',');

/// Adds to a list that has `separator` between its parts.
void add_part(std::string& list, std::string_view separator, std::string_view part);

using NamedPatterns = std::vector<std::pair<std::string, Pattern>>;
/// The options "prefix.*".
NamedPatterns patterns_below(const Options& options, std::string_view prefix);

/// Nothing for an option that is empty.
std::optional<Pattern> pattern_if_given(const Options& options, std::string_view name);

/// How far a partition has been written. A target that keeps it in one transaction with the messages has each once.
struct Position {
  std::int64_t next = 0, newest_ms = -1;

  /// The time tells a log that has lost its end, and has given those offsets to other records.
  bool has(const Item& item) const { return item.offset < next && item.time_ms <= newest_ms; }
  /// How many at the front of a batch have been written before.
  std::size_t count_written(std::span<const Item> items) const;
  void pass(std::span<const Item> items);
};

}  // namespace braid::connect::database
