// Braid, Apache-2.0.
//
// The rows that a message becomes in a table that infers its columns. No payload is refused.
#pragma once

#include "config/json.hpp"
#include "connect/driver/driver.hpp"

namespace braid::connect::values {

/// It has the fields that fit no other column, as a JSON object.
inline constexpr const char* kOverflowColumn = "_overflow";
inline constexpr const char *kValueColumn = "value", *kTextColumn = "value_text", *kBytesColumn = "value_bytes";

/// What the table's column `value` holds. One that is absent or declared counts as `text`, unless it holds bytes.
enum class ValueColumn : std::uint8_t { text, bytes, other };

/// An object gives its fields, and a Sparkplug message a row for each metric. Any other JSON goes into `value`. So do
/// plain text and binary data if that column can hold them, and else into `value_text` and `value_bytes`.
std::vector<Json::Object> rows_of_message(const Item& item, ValueColumn value_column);

}  // namespace braid::connect::values
