// Braid, Apache-2.0.
//
// The numbers of PostgreSQL's built-in types (pg_type.dat), which are the same on every server.
#pragma once

#include "connect/database/sql_session.hpp"

namespace braid::connect::postgresql {

constexpr database::Column::Type column_type(std::uint32_t oid) {
  using Type = database::Column::Type;
  if (oid == 16) return Type::boolean;
  if (oid == 17) return Type::bytes;
  if (oid == 20 || oid == 21 || oid == 23 || oid == 26) return Type::integer;
  if (oid == 700) return Type::float32;
  if (oid == 701) return Type::float64;
  if (oid == 1700) return Type::decimal;
  if (oid == 114 || oid == 3802) return Type::json;
  if (oid == 1082) return Type::date;
  if (oid == 1083 || oid == 1266) return Type::time_of_day;
  if (oid == 1114) return Type::local_timestamp;
  if (oid == 1184) return Type::timestamp;
  return Type::other;
}

/// The usual array types, for a placeholder of a statement.
constexpr bool is_array_type(std::uint32_t oid) {
  return (oid >= 1000 && oid <= 1022) || oid == 1231 || oid == 2951;
}

/// Unlike `jsonb`, it keeps its text as it was written.
inline constexpr std::uint32_t kJsonType = 114;

}  // namespace braid::connect::postgresql
