// Braid, Apache-2.0.
//
// How a table gets new columns: from its definition, from a registered schema, or from the values of a message. These
// functions change a tree of fields, of which the caller makes a new Schema. They throw Refused for an unusable name.
#pragma once

#include "connect/iceberg/schema.hpp"

namespace braid::connect::iceberg {

/// Adds the fields of `declared` that `table` lacks. A field of another type is renamed to NAME_TYPE and replaced,
/// because Iceberg cannot change the type of stored values. Returns whether anything changed.
bool add_declared_fields(Field& table, const Field& declared);
/// Adds the fields of `registered` that `table` lacks, and leaves the others as they are.
bool add_registered_fields(Field& table, const Field& registered);

struct Inference {
  bool are_whole_numbers_doubles = false;
  /// An inferred long with a higher ID than this is in no file yet, so it can still become a double.
  std::int32_t last_written_id = 0;

  bool may_widen(const Field& field) const {
    return field.kind == Kind::int64 && field.is_inferred && (field.id == 0 || field.id > last_written_id);
  }
  /// Adds the fields that `value` needs.
  void add_fields(Field& field, const Json& value, int depth = 0) const;

 private:
  Field field_for(const Json& value, int depth) const;
  Field number_field_for(const Json& value) const;
};

/// False for a null, and for lists and objects that hold nothing else. Those give no hint of a type.
bool has_type(const Json& value);

}  // namespace braid::connect::iceberg
