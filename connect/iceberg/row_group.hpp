// Braid, Apache-2.0.
//
// Rows in memory, column by column, with the repetition and definition levels by which Parquet stores nested values.
#pragma once

#include <cstring>

#include "connect/iceberg/schema.hpp"
#include "model/decimal.hpp"

namespace braid::connect::iceberg {

/// Parquet's physical types, by their numbers.
enum class Physical : std::uint8_t {
  boolean = 0,
  int32 = 1,
  int64 = 2,
  float32 = 4,
  float64 = 5,
  bytes = 6,
  fixed = 7
};
Physical physical_type(const Field& leaf);
/// The size of a value in ColumnData::values. It is 0 for strings and binaries, which follow a length of 4 bytes.
std::size_t value_width(const Field& leaf);

template <class T>
void append_plain(std::string& bytes, T value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}
template <class T>
T load_plain(const char* bytes) {
  T value;
  std::memcpy(&value, bytes, sizeof value);
  return value;
}

inline void append_sized(std::string& bytes, std::string_view text) {
  append_plain(bytes, static_cast<std::uint32_t>(text.size()));
  bytes += text;
}
/// The number must fit the leaf.
void append_decimal(std::string& bytes, const Field& leaf, const Decimal& number);

struct ColumnData {
  std::int32_t field_id = 0;
  Physical type = Physical::bytes;
  /// One byte for each level. Both have the same size.
  std::string repetitions = {}, definitions = {};
  /// The values that are not null, in the PLAIN encoding, except that a boolean takes a byte.
  std::string values = {};
};

inline bool is_exact_as_double(std::int64_t number) {
  constexpr std::int64_t kLargestExact = std::int64_t{1} << 53;
  return number <= kLargestExact && number >= -kLargestExact;
}

struct RowGroup {
  std::size_t rows = 0;
  std::vector<ColumnData> columns;

  std::size_t bytes() const;
  /// Arranges the columns as the schema's leaves. A new field gets nulls, and a long that has become a double is
  /// converted. The columns must share a leaf with the schema, unless there are no rows.
  void conform_to(const Schema& schema);
  /// Whether doubles would keep all values of this column of longs exact.
  bool can_widen(std::int32_t field_id) const;
  /// Returns `count` groups. `places` has the index of each row's group, and a row with another index is left out.
  std::vector<RowGroup> split(const Schema& schema, std::span<const std::size_t> places, std::size_t count) const;
  /// Both must conform to the same schema.
  void append(const RowGroup& other);
};

}  // namespace braid::connect::iceberg
