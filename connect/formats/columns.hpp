// Braid, Apache-2.0.
//
// JSON objects as the rows of a table: with the columns that were given, or with those that the rows have.
#pragma once

#include "connect/formats/record.hpp"
#include "connect/values/conversion.hpp"
#include "connect/values/field_matcher.hpp"

namespace braid::connect::formats {

struct Column {
  enum class Type : std::uint8_t {
    string,
    boolean,
    int64,
    real,
    timestamp,
    json,
    timestamp_us,
    timestamp_ns,
    date,
    time,
    bytes,
    decimal,
  };
  std::string name;
  Type type = Type::string;
  std::int32_t precision = 0, scale = 0;  ///< For a decimal.
};

/// "id, n long, at timestamp, price decimal(12,2)". Throws std::invalid_argument.
std::vector<Column> parse_columns(std::string_view text);

/// Null, or the value in the form of its column. A timestamp, a date and a time are integers that count the column's
/// unit, days and microseconds. Bytes are base64, and a decimal is a Json::Number. Throws Refused.
Json cell_of(const Json& value, const Column& column, const values::Conversion& conversion = {});
/// The text of such a cell in a format that lacks its type. A date and a time are in ISO 8601.
std::string text_of_cell(const Json& cell, const Column& column);

/// Turns objects into the cells of fixed columns.
class RowConverter {
 public:
  explicit RowConverter(std::vector<Column> columns, values::Conversion conversion = {},
                        values::FieldMatcher::Report report_ignored = {});

  const std::vector<Column>& columns() const { return columns_; }
  const values::Conversion& conversion() const { return conversion_; }
  /// One for each column. Throws Refused.
  std::vector<Json> cells_of(const Json::Object& row) const;

 private:
  std::vector<Column> columns_;
  values::FieldMatcher matcher_;
  values::Conversion conversion_;
  values::FieldMatcher::Report report_ignored_;
};

/// Whole numbers and others make a double if it holds them all. Any other mixture makes texts.
class InferredColumns {
 public:
  static constexpr std::size_t kMost = 1000;

  explicit InferredColumns(values::Conversion conversion = {}) : conversion_(conversion) {}

  /// Throws Refused, and is as it was, for a row without a value, with an invalid one, or with too many new names.
  void add(const Json::Object& row);
  const std::vector<Column>& columns() const { return columns_; }

 private:
  values::Conversion conversion_;
  std::vector<Column> columns_;
  std::vector<bool> fits_double_;  ///< For each column, whether all its numbers so far do.
  std::map<std::string, std::size_t> places_;
};

}  // namespace braid::connect::formats
