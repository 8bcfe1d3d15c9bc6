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
  using Report = std::function<void(std::string_view path)>;
  /// With `ignores_new_fields`, a field that has no column is left out. `inference` outlives this.
  RowShredder(values::Conversion conversion, const Inference& inference, bool ignores_new_fields)
      : conversion_(conversion), inference_(inference), ignores_new_fields_(ignores_new_fields) {}

  /// A field that fits no column goes into the overflow column. Throws Refused if its column is declared or required.
  void shred(const Schema& schema, const Row& row);
  /// Whether Inference::add_fields could give the row columns that fit it better.
  bool wants_fields() const { return wants_fields_; }
  /// Names the row's fields that were left out, and those in the overflow.
  void report(const Report& ignored, const Report& overflowed) const;
  /// The row's value in a timestamp column that is in no list or map.
  std::optional<std::int64_t> timestamp_in(const Field& leaf) const;
  /// The group must conform to the schema of the row. Returns how many bytes it has grown.
  std::size_t append_to(RowGroup& group) const;

 private:
  struct Cell {
    std::uint32_t leaf, begin, size;
    std::uint8_t repetition, definition;
  };

  /// A struct passes its misfits to `overflow`. That is null within a list or a map, which is a misfit as a whole.
  void shred_field(const Field& field, const Json* value, std::uint8_t repetition, Json::Object* overflow = nullptr);
  /// The struct's values are the members of all `objects`.
  void shred_struct(const Field& field, std::initializer_list<const Json::Object*> objects, std::uint8_t repetition,
                    Json::Object* overflow);
  void shred_or_overflow(const Field& field, const Json::Member& member, Json::Object& overflow);
  void match_members(const Field& field, const Json::Object& members, std::size_t base, std::size_t& next,
                     Json::Object* overflow);
  void add_overflow(const Field& parent, const Json::Member& member, Json::Object* overflow);
  void add_nulls(const Field& field, std::uint8_t repetition, std::uint8_t definition);
  void add_cell(std::size_t leaf, std::size_t begin, std::uint8_t repetition, std::uint8_t definition);
  void encode(const Field& leaf, const Json& value);
  void encode_time(const Field& leaf, const Json& value);
  std::int64_t integer_of(const Field& leaf, const Json& value);
  double real_of(const Field& leaf, const Json& value) const;

  const values::Conversion conversion_;
  const Inference& inference_;
  const bool ignores_new_fields_;
  const Field* overflow_column_ = nullptr;
  bool has_room_ = false, wants_fields_ = false;
  std::vector<Cell> cells_;
  std::string values_;
  std::vector<const Json::Member*> members_;  ///< For each open struct, the member of each of its fields.
  std::vector<std::string> ignored_, overflowed_;
};

}  // namespace braid::connect::iceberg
