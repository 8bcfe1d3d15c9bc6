// Braid, Apache-2.0.
//
// A compact encoding of structs that list their members in a static function `fields`. Numbers are varints, and texts
// and lists follow their length. A reader ignores what follows the outermost struct, so that one can gain members.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "model/byte_io.hpp"
#include "model/ids.hpp"

namespace braid {

struct FieldLimits {
  std::int64_t min_number = INT64_MIN, max_number = INT64_MAX;
  std::size_t max_items = SIZE_MAX, max_text_bytes = SIZE_MAX;
};

class FieldWriter {
 public:
  explicit FieldWriter(ByteWriter& out) : out_(out) {}

  void write(bool value) { out_.u8(value ? 1 : 0); }
  void write(std::uint32_t value) { out_.varint(value); }
  void write(std::int32_t value) { out_.zigzag32(value); }
  void write(std::int64_t value) { out_.zigzag64(value); }
  void write(const std::string& text) { out_.sized(text); }
  void write(const Bytes& bytes) { out_.sized(bytes.view()); }
  void write(const TopicId& id) { out_.raw(id.bytes.data(), id.bytes.size()); }
  template <class Item>
  void write(const std::vector<Item>& items) {
    out_.varint(items.size());
    for (const Item& each : items) write(each);
  }
  template <class Struct>
  void write(const Struct& value) {
    std::apply([&](const auto&... field) { (write(field), ...); }, Struct::fields(value));
  }

 private:
  ByteWriter& out_;
};

class FieldReader {
 public:
  explicit FieldReader(Bytes body, FieldLimits limits = {}) : in_(std::move(body)), limits_(limits) {}
  bool failed() const { return in_.failed(); }
  bool is_at_end() const { return in_.remaining() == 0; }

  void read(bool& value) { value = in_.u8() != 0; }
  void read(std::uint32_t& value) { value = in_.varint32(); }
  void read(std::int32_t& value) { value = in_.zigzag32(); }
  void read(std::int64_t& value) {
    value = in_.zigzag64();
    if (value < limits_.min_number || value > limits_.max_number) in_.fail();
  }
  void read(std::string& text) {
    const std::string_view found = in_.take_sized();
    found.size() <= limits_.max_text_bytes ? void(text = found) : in_.fail();
  }
  void read(Bytes& bytes) { bytes = in_.take(in_.varint32()); }
  void read(TopicId& id) { std::ranges::copy(in_.take_view(id.bytes.size()), id.bytes.begin()); }
  template <class Item>
  void read(std::vector<Item>& items) {
    const std::size_t count = in_.varint32();
    if (count > limits_.max_items) return in_.fail();
    while (items.size() < count && !in_.failed()) read(items.emplace_back());
  }
  template <class Struct>
  void read(Struct& value) {
    std::apply([&](auto&... field) { (read(field), ...); }, Struct::fields(value));
  }

 private:
  ByteReader in_;
  FieldLimits limits_;
};

}  // namespace braid
