// Braid, Apache-2.0.
//
// How a table gets new columns: from its definition, from a registered schema, or from the values of a message. These
// functions change a tree of fields, of which the caller makes a new Schema. The first two throw Refused for an
// unusable name.
#pragma once

#include <set>

#include "connect/iceberg/schema.hpp"

namespace braid::connect::iceberg {

/// Adds the fields of `declared` that `table` lacks. A field of another type is renamed to NAME_TYPE and replaced,
/// because Iceberg cannot change the type of stored values. Returns whether anything changed.
bool add_declared_fields(Field& table, const Field& declared);
/// Adds the fields of `registered` that `table` lacks, and leaves the others as they are.
bool add_registered_fields(Field& table, const Field& registered);

/// Adds the IDs of the fields of `table` that `declared` names.
void add_declared_ids(const Field& table, const Field& declared, std::set<std::int32_t>& ids);

struct Inference {
  bool are_whole_numbers_doubles = true;
  /// The IDs of the declared fields, for which a misfit is a dead letter.
  std::set<std::int32_t> declared = {};
  /// The IDs of other longs that cannot become doubles.
  std::set<std::int32_t> fixed = {};

  /// Whether the value is a fraction that makes a double of the field.
  bool widens(const Field& field, const Json& value) const;
  /// Adds the fields that `value` needs, with at most `room` leaves, and reduces that. A long that it widens loses its
  /// ID, because Iceberg cannot change that type.
  void add_fields(Field& field, const Json& value, std::size_t& room, int depth = 0) const;

 private:
  /// Nothing if it would be a struct without fields.
  std::optional<Field> field_for(const Json& value, std::size_t& room, int depth) const;
  std::optional<Field> leaf_for(const Json& value) const;
};

bool is_usable_name(std::string_view name);

/// False for a null, and for lists and objects that hold nothing else. Those give no hint of a type.
bool has_type(const Json& value);

}  // namespace braid::connect::iceberg
