// Braid, Apache-2.0.
#include "codecs/link/frames.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "model/byte_io.hpp"

namespace braid::links {
namespace {

/// Sums of many such numbers cannot overflow.
constexpr std::int64_t kMaxNumber = std::int64_t{1} << 50;
constexpr std::size_t kMaxListItems = 2048, kMaxTextBytes = 65535, kMaxFrameHeaderBytes = 6;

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
  explicit FieldReader(Bytes body) : in_(std::move(body)) {}
  bool failed() const { return in_.failed(); }

  void read(bool& value) { value = in_.u8() != 0; }
  void read(std::uint32_t& value) { value = in_.varint32(); }
  void read(std::int32_t& value) { value = in_.zigzag32(); }
  void read(std::int64_t& value) {
    value = in_.zigzag64();
    if (value < -1 || value > kMaxNumber) in_.fail();
  }
  void read(std::string& text) {
    const std::string_view found = in_.take_sized();
    found.size() <= kMaxTextBytes ? void(text = found) : in_.fail();
  }
  void read(Bytes& bytes) { bytes = in_.take(in_.varint32()); }
  void read(TopicId& id) { std::ranges::copy(in_.take_view(id.bytes.size()), id.bytes.begin()); }
  template <class Item>
  void read(std::vector<Item>& items) {
    const std::size_t count = in_.varint32();
    if (count > kMaxListItems) return in_.fail();
    while (items.size() < count && !in_.failed()) read(items.emplace_back());
  }
  template <class Struct>
  void read(Struct& value) {
    std::apply([&](auto&... field) { (read(field), ...); }, Struct::fields(value));
  }

 private:
  ByteReader in_;
};

template <std::size_t... Type>
Frame empty_frame(std::size_t type, std::index_sequence<Type...>) {
  Frame frame;
  ((type == Type ? void(frame.emplace<Type>(std::variant_alternative_t<Type, Frame>{})) : void()), ...);
  return frame;
}

}  // namespace

Bytes encode(const Frame& frame) {
  ByteWriter body;
  std::visit([&](const auto& it) { FieldWriter(body).write(it); }, frame);
  ByteWriter whole(body.size() + kMaxFrameHeaderBytes);
  whole.u8(static_cast<std::uint8_t>(frame.index()));
  whole.sized(body.view());
  return whole.finish();
}

Decoded decode(const Bytes& received, std::size_t max_bytes) {
  if (received.empty()) return {};
  ByteReader header(received);
  const std::size_t type = header.u8();
  if (type >= std::variant_size_v<Frame>) return {.error = "unknown frame type " + std::to_string(type)};
  const std::size_t length = header.varint32();
  if (header.failed())
    return received.size() < kMaxFrameHeaderBytes ? Decoded{} : Decoded{.error = "a frame has an invalid length"};
  if (length > max_bytes)
    return {.error = "a frame has " + std::to_string(length) + " bytes, and the limit is " + std::to_string(max_bytes)};
  const std::size_t bytes = header.position() + length;
  if (header.remaining() < length) return {.bytes = bytes};

  Frame frame = empty_frame(type, std::make_index_sequence<std::variant_size_v<Frame>>());
  FieldReader body(header.take(length));
  std::visit([&](auto& it) { body.read(it); }, frame);
  if (body.failed()) return {.error = "a frame of type " + std::to_string(type) + " is malformed"};
  return {std::move(frame), bytes};
}

void advance(Position& position, const Batch& batch) {
  std::vector<Mark>& marks = position.marks;
  std::erase_if(marks, [&](const Mark& each) { return each.offset >= batch.from; });
  for (const Mark& mark : batch.marks) {
    if (!marks.empty() && mark.offset <= marks.back().offset) continue;
    if (marks.size() >= 2 && marks[marks.size() - 2].epoch == mark.epoch) marks.pop_back();
    if (marks.size() >= kMaxMarks) marks.erase(marks.begin());
    marks.push_back(mark);
  }
  position.next = batch.next;
  position.epoch = batch.epoch;
  position.lost = batch.lost;
}

std::string encode_positions(const std::vector<Position>& positions) {
  ByteWriter out;
  FieldWriter(out).write(positions);
  return std::string(out.view());
}

std::optional<std::vector<Position>> decode_positions(std::string_view stored) {
  std::vector<Position> positions;
  if (stored.empty()) return positions;
  FieldReader in(Bytes::copy(stored));
  in.read(positions);
  if (in.failed()) return std::nullopt;
  return positions;
}

}  // namespace braid::links
