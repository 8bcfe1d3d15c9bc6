// Braid, Apache-2.0.
//
// Reads numbers and bytes out of a message's values, whichever format they were decoded from.
#pragma once

#include <optional>

#include "config/json.hpp"
#include "model/decimal.hpp"

namespace braid::connect::values {

/// Whether the message has no such value, as opposed to a null.
inline bool is_missing(const Json& value) {
  return value.logical_type() == LogicalType::missing;
}

/// Whether it is a Protobuf message that stands for one scalar, such as Int64Value or Decimal.
inline bool is_wrapped(const Json& value) {
  return value.logical_type() == LogicalType::wrapper_message || value.logical_type() == LogicalType::decimal_message;
}
/// That scalar. Throws Refused.
Json unwrapped(const Json& value);

inline bool is_number(const Json& value) {
  return value.get<std::int64_t>() || value.get<Json::Number>() || value.get<double>();
}
/// Nothing unless it is a number. A computed one has its shortest digits.
std::optional<Decimal> number_of(const Json& value);
/// The same, also for a string that holds a number as JSON writes it. "007" holds none.
std::optional<Decimal> number_or_numeral_of(const Json& value);
/// Nothing unless its logical type is `not_finite`.
std::optional<double> not_finite_of(const Json& value);

/// Nothing unless its logical type is `bytes`. Throws Refused if it is not base64.
std::optional<std::string> bytes_of(const Json& value);
/// The value that `bytes_of` reads back.
Json from_bytes(std::string_view bytes);

}  // namespace braid::connect::values
