// Braid, Apache-2.0.
//
// ClickHouse accepts nearly any row: it skips unknown fields, wraps numbers and times around, and drops a block that
// equals an earlier one. So rows are fitted to the table's columns here, and each request says which messages it has.
#pragma once

#include "connect/http/bulk_sink.hpp"
#include "connect/http/endpoint.hpp"
#include "connect/values/conversion.hpp"
#include "connect/values/field_matcher.hpp"

namespace braid::connect::http {

class ClickHouseTable {
 public:
  /// Whether these options insert JSON rows into the option `table`.
  static bool applies_to(const Options& options);
  explicit ClickHouseTable(const Task& task);

  /// Asks the server for the columns. If it does not tell, rows are sent as they are.
  void describe(Endpoint& endpoint);
  bool has_columns() const { return !columns_.empty(); }
  /// A line of JSONEachRow. Throws Refused.
  std::string row_of(const Json::Object& fields) const;
  /// The settings that such lines need, each after an '&'.
  std::string_view settings() const;

 private:
  struct Column {
    std::string name;
    std::string type;            ///< Without Nullable, LowCardinality and parameters.
    std::int64_t places = 0;     ///< The fraction digits of a decimal or a time.
    std::int64_t precision = 0;  ///< Of a decimal.
    bool takes_null = false;
  };
  static Column column_of(const Json& description);
  std::string cell_of(const Json& value, const Column& column) const;
  std::string number_cell(const Json& value, const Decimal& number, const Column& column) const;
  std::string date_cell(const Json& value, const Column& column) const;
  std::string timestamp_cell(const Json& value, const Column& column) const;

  const Task& task_;
  const values::Conversion conversion_;
  std::vector<Column> columns_;
  values::FieldMatcher matcher_;
};

/// Keeps a table that deduplicates from taking different messages with equal content for a repetition.
class ClickHouseDeduplication {
 public:
  /// Adds the setting for this request to its path.
  std::string with_setting(const Task& task, std::string path, std::span<const Item> items, Pieces pieces) const;
  /// True if the server has refused that setting. The request should then be sent again with the next best.
  bool falls_back(const Task& task, const HttpAnswer& answer);

 private:
  enum class Way : std::uint8_t { token, turned_off, unchanged };
  Way way_ = Way::token;
};

}  // namespace braid::connect::http
