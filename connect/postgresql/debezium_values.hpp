// Braid, Apache-2.0.
//
// Encodes PostgreSQL's values as Debezium does with its default settings and the JSON converter.
#pragma once

#include <cstdint>
#include <string>

namespace braid::connect::postgresql {

/// Debezium's encodings differ in `decimal.handling.mode`.
enum class ValueEncoding : std::uint8_t { text, debezium_string, debezium_double, debezium_precise };

struct DebeziumType {
  std::uint32_t oid = 0;  ///< For an array, that of its elements.
  std::int32_t modifier = -1;
  bool is_array = false;
  ValueEncoding encoding = ValueEncoding::debezium_precise;
};

/// `text` is what the server prints with ISO dates, ISO 8601 intervals and hexadecimal bytes, in UTC. A value of
/// another form or of an unknown type becomes a string.
std::string debezium_json(const std::string& text, const DebeziumType& type);
/// For a large value that the server has left out.
std::string debezium_placeholder(const DebeziumType& type);
/// For a NOT NULL column of a deleted row, and for a default that is no constant.
std::string debezium_zero(const DebeziumType& type, bool is_default);

}  // namespace braid::connect::postgresql
