// Braid, Apache-2.0.
//
// Writes AMQP 1.0's types, each in its shortest form. Lists and maps are opened, filled and closed; the writer counts
// what is in them.
#pragma once

#include <span>

#include "codecs/amqp10/value.hpp"
#include "model/byte_io.hpp"

namespace braid::amqp10 {

class Writer {
 public:
  explicit Writer(ByteWriter& out) : out_(out) {}

  Writer& null(int count = 1);
  Writer& boolean(bool value) { return fixed(value ? 0x41 : 0x42, 0, 0); }
  Writer& ubyte(std::uint8_t value) { return fixed(0x50, value, 1); }
  Writer& ushort(std::uint16_t value) { return fixed(0x60, value, 2); }
  Writer& uint(std::uint32_t value);
  Writer& uint(std::optional<std::uint32_t> value) { return value ? uint(*value) : null(); }
  Writer& ulong(std::uint64_t value);
  Writer& integer(std::int64_t value) { return fixed(0x81, static_cast<std::uint64_t>(value), 8); }
  Writer& timestamp(std::int64_t ms) { return fixed(0x83, static_cast<std::uint64_t>(ms), 8); }
  /// Any type of a fixed width up to eight bytes: the low ones of `bits`.
  Writer& fixed(std::uint8_t code, std::uint64_t bits, std::size_t width);

  Writer& binary(std::string_view bytes) { return sized(0xa0, bytes); }
  Writer& string(std::string_view text) { return sized(0xa1, text); }
  Writer& symbol(std::string_view text) { return sized(0xa3, text); }
  /// A string when it is UTF-8, else binary.
  Writer& text_or_binary(std::string_view bytes);
  /// All of a binary but its bytes, which follow from elsewhere.
  Writer& binary_head(std::size_t size) { return size_of(0xa0, size); }
  Writer& symbols(std::span<const std::string_view> texts) { return array_of(0xb3, texts); }
  Writer& strings(std::span<const std::string_view> texts) { return array_of(0xb1, texts); }
  /// One value that is encoded already; null when that is empty.
  Writer& encoded(std::string_view value);

  /// Of the value that comes next.
  Writer& descriptor(Descriptor descriptor);

  struct Open {
    std::size_t position;
    std::uint32_t count_outside;
  };
  [[nodiscard]] Open open_list() { return open(0xd0); }
  [[nodiscard]] Open open_list(Descriptor of) { return descriptor(of).open_list(); }
  [[nodiscard]] Open open_map() { return open(0xd1); }
  Writer& close(Open opened);

 private:
  Open open(std::uint8_t code);
  Writer& size_of(std::uint8_t short_code, std::size_t size);
  Writer& sized(std::uint8_t short_code, std::string_view bytes);
  Writer& array_of(std::uint8_t code, std::span<const std::string_view> texts);

  ByteWriter& out_;
  std::uint32_t count_ = 0;  ///< in what was opened last
};

}  // namespace braid::amqp10
