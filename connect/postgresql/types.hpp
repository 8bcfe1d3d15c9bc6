// Braid, Apache-2.0.
//
// The numbers of PostgreSQL's built-in types (pg_type.dat), which are the same on every server.
#pragma once

#include "connect/database/sql_session.hpp"

namespace braid::connect::postgresql {

/// `numeric` is no number here: who reads it from JSON would round it.
constexpr database::Column::Type column_type(std::uint32_t oid) {
  using Type = database::Column::Type;
  if (oid == 16) return Type::boolean;
  if (oid == 17) return Type::bytes;
  if (oid == 20 || oid == 21 || oid == 23 || oid == 26 || oid == 700 || oid == 701) return Type::number;
  if (oid == 114 || oid == 3802) return Type::json;
  if (oid == 1114 || oid == 1184) return Type::time;
  if ((oid >= 1000 && oid <= 1022) || oid == 1231 || oid == 2951) return Type::array;  // the usual ones
  return Type::other;
}

}  // namespace braid::connect::postgresql
