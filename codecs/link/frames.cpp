// Braid, Apache-2.0.
#include "codecs/link/frames.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "model/field_coding.hpp"

namespace braid::links {
namespace {

/// Sums of many such numbers cannot overflow.
constexpr FieldLimits kLimits{
    .min_number = -1, .max_number = std::int64_t{1} << 50, .max_items = 2048, .max_text_bytes = 65535};
constexpr std::size_t kMaxFrameHeaderBytes = 6;

template <std::size_t... Type>
Frame empty_frame(std::size_t type, std::index_sequence<Type...>) {
  Frame frame;
  ((type == Type ? void(frame.emplace<Type>(std::variant_alternative_t<Type, Frame>{})) : void()), ...);
  return frame;
}

/// Version 1 lacks the later fields, and they are left out as far as they are 0.
template <class Struct>
void write_whole(ByteWriter& out, const Struct& it) {
  FieldWriter(out).write(it);
  if constexpr (requires { Struct::later_fields(it); }) {
    ByteWriter later;
    std::apply([&later](const auto&... field) { (FieldWriter(later).write(field), ...); }, Struct::later_fields(it));
    out.raw(later.view().substr(0, later.view().find_last_not_of('\0') + 1));
  }
}

template <class Struct>
void read_whole(FieldReader& in, Struct& it) {
  in.read(it);
  if constexpr (requires { Struct::later_fields(it); })
    std::apply([&in](auto&... field) { ((in.is_at_end() ? void() : in.read(field)), ...); }, Struct::later_fields(it));
}

}  // namespace

Bytes encode(const Frame& frame) {
  ByteWriter body;
  std::visit([&](const auto& it) { write_whole(body, it); }, frame);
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
  FieldReader body(header.take(length), kLimits);
  std::visit([&](auto& it) { read_whole(body, it); }, frame);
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

std::string encode_positions(const StoredPositions& stored) {
  ByteWriter out;
  write_whole(out, stored);
  return std::string(out.view());
}

std::optional<StoredPositions> decode_positions(std::string_view stored) {
  StoredPositions read;
  if (stored.empty()) return read;
  FieldReader in(Bytes::copy(stored), kLimits);
  read_whole(in, read);
  if (in.failed()) return std::nullopt;
  return read;
}

Bytes pack_numbers(std::span<const std::uint64_t> numbers) {
  ByteWriter out(numbers.size_bytes());
  for (const std::uint64_t each : numbers) out.i64(static_cast<std::int64_t>(each));
  return out.finish();
}

std::vector<std::uint64_t> unpack_numbers(const Bytes& packed) {
  std::vector<std::uint64_t> numbers(packed.size() / sizeof(std::uint64_t));
  ByteReader in(packed);
  for (std::uint64_t& each : numbers) each = static_cast<std::uint64_t>(in.i64());
  return numbers;
}

}  // namespace braid::links
