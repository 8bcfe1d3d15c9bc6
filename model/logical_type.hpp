// Braid, Apache-2.0.
//
// What a JSON value means when a schema says more than JSON can. The value keeps its plain JSON form, so code that
// ignores the type still works, and a sink with typed columns converts it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace braid {

enum class LogicalType : std::uint8_t {
  none,
  missing,     ///< A null that stands for an absent value.
  bytes,       ///< A base64 string.
  decimal,     ///< A number whose digits are all significant.
  not_finite,  ///< The string "NaN", "Infinity" or "-Infinity".
  // Integers that count from 1970 or from midnight.
  date,
  time_ms,
  time_us,
  timestamp_ms,
  timestamp_us,
  timestamp_ns,
  local_timestamp_ms,
  local_timestamp_us,
  local_timestamp_ns,
  // Objects with the fields of a well-known Protobuf message.
  timestamp_message,
  date_message,
  time_message,
  decimal_message,
  wrapper_message,
};

// Type marks carry these types beside a JSON text. Each mark has the byte offset at which a value starts, as in
// "6=date,25=bytes", and the offsets ascend. Marks are stored in record headers, so the names must not change.

void add_type_mark(std::string& marks, std::size_t offset, LogicalType type);
/// Adds the marks of a text that has been inserted at `offset`.
void add_type_marks(std::string& marks, std::size_t offset, std::string_view inserted);

/// Reads type marks in order. It ignores unknown names, and stops at a malformed mark.
class TypeMarkReader {
 public:
  explicit TypeMarkReader(std::string_view marks) : rest_(marks) { advance(); }

  /// The type of the value at this offset. Each call must pass a larger offset than the previous one.
  LogicalType type_at(std::size_t offset) {
    while (offset_ < offset) advance();
    return offset_ == offset ? type_ : LogicalType::none;
  }

 private:
  friend void add_type_marks(std::string& marks, std::size_t offset, std::string_view inserted);
  void advance();

  std::string_view rest_;
  std::size_t offset_ = SIZE_MAX;
  LogicalType type_ = LogicalType::none;
};

}  // namespace braid
