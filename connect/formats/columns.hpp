// Braid, Apache-2.0.
//
// JSON objects as the rows of a table: with the columns that were given, or with those that the rows have.
#pragma once

#include "connect/formats/record.hpp"

namespace braid::connect::formats {

struct Column {
  enum class Type : std::uint8_t { string, boolean, int64, real, timestamp, json };
  std::string name;
  Type type = Type::string;
};

/// "id, n long, at timestamp". Throws std::invalid_argument.
std::vector<Column> parse_columns(std::string_view text);
/// Null, or a bool, an int64 (also for a time, in ms), a double or a text, as the type says. Throws Refused.
Json cell_of(const Json& value, const Column& column);
/// One for each column.
std::vector<Json> cells_of(const Json& row, std::span<const Column> columns);
/// Milliseconds since 1970 of a time as RFC 3339 has it.
std::optional<std::int64_t> parse_time_ms(std::string_view text);

/// Whole numbers and others make a double; any other mixture makes texts.
class InferredColumns {
 public:
  static constexpr std::size_t kMost = 1000;
  /// Throws Refused, and is as it was, for a row without a value or with too many new names.
  void add(const Json::Object& row);
  const std::vector<Column>& columns() const { return columns_; }

 private:
  std::vector<Column> columns_;
  std::map<std::string, std::size_t> places_;
};

}  // namespace braid::connect::formats
