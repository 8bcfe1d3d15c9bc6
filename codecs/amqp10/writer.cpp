// Braid, Apache-2.0.
#include "codecs/amqp10/writer.hpp"

#include "model/utf8.hpp"

namespace braid::amqp10 {

namespace {
/// Between the code of a type with a size of one byte, and that with four.
constexpr std::uint8_t kWider = 0x10;
/// Code, size and count.
constexpr std::size_t kLongHeadBytes = 9, kShortHeadBytes = 3;
}  // namespace

Writer& Writer::fixed(std::uint8_t code, std::uint64_t bits, std::size_t width) {
  std::uint8_t* to = out_.grow(1 + width);
  to[0] = code;
  for (; width > 0; --width, bits >>= 8) to[width] = static_cast<std::uint8_t>(bits);
  ++count_;
  return *this;
}

Writer& Writer::null(int count) {
  while (count-- > 0) fixed(0x40, 0, 0);
  return *this;
}

Writer& Writer::uint(std::uint32_t value) {
  return value == 0 ? fixed(0x43, 0, 0) : value <= UINT8_MAX ? fixed(0x52, value, 1) : fixed(0x70, value, 4);
}

Writer& Writer::ulong(std::uint64_t value) {
  return value <= UINT8_MAX ? fixed(0x53, value, 1) : fixed(0x80, value, 8);
}

Writer& Writer::size_of(std::uint8_t short_code, std::size_t size) {
  return size <= UINT8_MAX ? fixed(short_code, size, 1) : fixed(short_code + kWider, size, 4);
}

Writer& Writer::sized(std::uint8_t short_code, std::string_view bytes) {
  size_of(short_code, bytes.size());
  out_.raw(bytes);
  return *this;
}

Writer& Writer::text_or_binary(std::string_view bytes) {
  return is_utf8(bytes) ? string(bytes) : binary(bytes);
}

Writer& Writer::array_of(std::uint8_t code, std::span<const std::string_view> texts) {
  const Open array = open(0xf0);
  out_.u8(code);
  for (const std::string_view text : texts) {
    out_.u32(static_cast<std::uint32_t>(text.size()));
    out_.raw(text);
    ++count_;
  }
  return close(array);
}

Writer& Writer::encoded(std::string_view value) {
  if (value.empty()) return null();
  out_.raw(value);
  ++count_;
  return *this;
}

Writer& Writer::descriptor(Descriptor descriptor) {
  out_.u8(0);
  ulong(static_cast<std::uint64_t>(descriptor));
  --count_;
  return *this;
}

Writer::Open Writer::open(std::uint8_t code) {
  const Open opened{out_.size(), std::exchange(count_, 0)};
  *out_.grow(kLongHeadBytes) = code;
  return opened;
}

Writer& Writer::close(Open opened) {
  std::uint8_t* const head = out_.data() + opened.position;
  const std::size_t bytes = out_.size() - opened.position - kLongHeadBytes;
  if (bytes < UINT8_MAX) {
    head[0] -= kWider;
    head[1] = static_cast<std::uint8_t>(bytes + 1);
    head[2] = static_cast<std::uint8_t>(count_);
    std::memmove(head + kShortHeadBytes, head + kLongHeadBytes, bytes);
    out_.truncate(opened.position + kShortHeadBytes + bytes);
  } else {
    store_big(head + 1, static_cast<std::uint32_t>(bytes + 4));
    store_big(head + 5, count_);
  }
  count_ = opened.count_outside + 1;
  return *this;
}

}  // namespace braid::amqp10
