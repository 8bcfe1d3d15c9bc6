// Braid, Apache-2.0.
//
// Splits a JSON object into the values of a schema's columns. It holds one row, so that a message which does not fit
// leaves no trace in a RowGroup.
#pragma once

#include "connect/iceberg/evolution.hpp"
#include "connect/iceberg/message_row.hpp"
#include "connect/iceberg/row_group.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect::iceberg {

class RowShredder {
 public:
  using ReportIgnored = std::function<void(std::string_view path)>;
  /// With `report_ignored`, a field that has no column is left out.
  RowShredder(values::Conversion conversion, ReportIgnored report_ignored)
      : conversion_(conversion), report_ignored_(std::move(report_ignored)) {}

  /// Returns false if the row needs Inference::add_fields first. Throws Refused if it does not fit.
  bool shred(const Schema& schema, const Row& row, const Inference& inference);
  /// The row's value in a timestamp column that is in no list or map.
  std::optional<std::int64_t> timestamp_in(const Field& leaf) const;
  /// The group must conform to the schema of the row. Returns how many bytes it has grown.
  std::size_t append_to(RowGroup& group) const;

 private:
  struct Cell {
    std::uint32_t leaf, begin, size;
    std::uint8_t repetition, definition;
  };

  void shred_field(const Field& field, const Json* value, std::uint8_t repetition);
  /// The struct's values are the members of all `objects`.
  void shred_struct(const Field& field, std::initializer_list<const Json::Object*> objects, std::uint8_t repetition);
  void match_members(const Field& field, const Json::Object& members, std::size_t base, std::size_t& next);
  void add_nulls(const Field& field, std::uint8_t repetition, std::uint8_t definition);
  void add_cell(std::size_t leaf, std::size_t begin, std::uint8_t repetition, std::uint8_t definition);
  void encode(const Field& leaf, const Json& value);
  void encode_text(std::string_view text);
  void encode_decimal(const Field& leaf, const Json& value);
  void encode_time(const Field& leaf, const Json& value);
  std::int64_t integer_of(const Field& leaf, const Json& value);
  double real_of(const Field& leaf, const Json& value) const;

  const values::Conversion conversion_;
  const ReportIgnored report_ignored_;
  Inference inference_;
  bool needs_fields_ = false;
  std::vector<Cell> cells_;
  std::string values_;
  std::vector<const Json*> members_;  ///< For each open struct, the value of each of its fields.
};

}  // namespace braid::connect::iceberg
