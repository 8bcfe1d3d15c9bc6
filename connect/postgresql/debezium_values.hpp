// Braid, Apache-2.0.
//
// Encodes PostgreSQL's values as Debezium does with its default settings and the JSON converter.
#pragma once

#include <cstdint>
#include <string>

namespace braid::connect::postgresql {

/// Debezium's encodings differ in `decimal.handling.mode`.
enum class ValueEncoding : std::uint8_t { text, debezium_string, debezium_double, debezium_precise };

/// `text` is what the server prints with ISO dates, ISO 8601 intervals and hexadecimal bytes, in UTC. A value of
/// another form or of an unknown type becomes a string.
std::string debezium_json(const std::string& text, std::uint32_t type, std::int32_t modifier, ValueEncoding encoding);

}  // namespace braid::connect::postgresql
