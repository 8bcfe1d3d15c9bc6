// Braid, Apache-2.0.
//
// Writes the headers and footers of Parquet files.
#pragma once

#include <utility>
#include <vector>

#include "model/byte_io.hpp"

namespace braid::connect::formats {

/// Thrift's compact protocol. Fields come by their numbers, which rise by 15 at most.
class Thrift {
 public:
  enum Kind : std::uint8_t { kTrue = 1, kFalse = 2, kI32 = 5, kI64 = 6, kBinary = 8, kList = 9, kStruct = 12 };
  explicit Thrift(ByteWriter& out) : out_(out) {}

  void i32(int number, std::size_t value) { field(number, kI32).zigzag64(static_cast<std::int64_t>(value)); }
  void i64(int number, std::size_t value) { field(number, kI64).zigzag64(static_cast<std::int64_t>(value)); }
  void set_true(int number) { field(number, kTrue); }
  void set_false(int number) { field(number, kFalse); }
  void text(int number, std::string_view value) {
    field(number, kBinary);
    text_element(value);
  }
  void list(int number, Kind kind, std::size_t size) {
    field(number, kList).u8(static_cast<std::uint8_t>(std::min<std::size_t>(size, 15) << 4 | kind));
    if (size >= 15) out_.varint(size);
  }
  void begin_struct(int number) {
    field(number, kStruct);
    begin_element();
  }
  void begin_element() { last_numbers_.push_back(0); }
  void end_struct() {
    out_.u8(0);
    last_numbers_.pop_back();
  }
  void i32_element(std::int32_t value) { out_.zigzag32(value); }
  void text_element(std::string_view value) {
    out_.varint(value.size());
    out_.raw(value);
  }

 private:
  ByteWriter& field(int number, Kind kind) {
    out_.u8(static_cast<std::uint8_t>((number - std::exchange(last_numbers_.back(), number)) << 4 | kind));
    return out_;
  }
  ByteWriter& out_;
  std::vector<int> last_numbers_{0};
};

}  // namespace braid::connect::formats
