// Braid, Apache-2.0.
//
// A shortcut for reading the most common records: those whose numbers have at most three bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "model/record_format.hpp"

namespace braid {

/// Its position stays in a register, which that of a RecordCursor does not.
class ShortRecordReader {
 public:
  /// Does what `read_record` does, and leaves every other record and every error to that function.
  [[gnu::always_inline]] static bool read(RecordCursor& cursor, RawRecord& record) {
    const auto* const begin = reinterpret_cast<const std::uint8_t*>(cursor.bytes(0).data());
    ShortRecordReader reader(begin, begin + cursor.remaining());
    if (!reader.read_short(record)) [[unlikely]] {
      std::tie(cursor, record) = read_any(cursor);
      return !cursor.failed();
    }
    cursor = {reader.at_, begin + cursor.remaining()};
    return true;
  }

 private:
  ShortRecordReader(const std::uint8_t* at, const std::uint8_t* end) : at_(at), end_(end) {}

  /// It takes and returns values, so that the caller's variables need no address.
  [[gnu::noinline]] static std::pair<RecordCursor, RawRecord> read_any(RecordCursor cursor) {
    RawRecord record;
    read_record(cursor, record);
    return {cursor, record};
  }

  [[gnu::always_inline]] bool read_short(RawRecord& record) {
    std::uint32_t length = 0, timestamp_delta = 0, offset_delta = 0, header_count = 0;
    if (!number(length) || !fits(length) || length == 0) return false;
    end_ = at_ + length / 2;
    ++at_;  // No attribute is in use.
    if (!number(timestamp_delta) || !number(offset_delta) || !field(record.key) || !field(record.value)) return false;
    if (!number(header_count) || !fits(header_count)) return false;
    record.header_bytes = {reinterpret_cast<const char*>(at_), static_cast<std::size_t>(end_ - at_)};
    record.header_count = static_cast<std::int32_t>(header_count / 2);
    for (std::int32_t i = 0; i < record.header_count; ++i)
      if (std::optional<std::string_view> key, value; !field(key) || !key || !field(value)) return false;
    record.timestamp_delta = unzigzag(timestamp_delta);
    record.offset_delta = static_cast<std::int32_t>(unzigzag(offset_delta));
    return at_ == end_;
  }

  /// The value is still zig-zag encoded.
  [[gnu::always_inline]] bool number(std::uint32_t& value) {
    if (at_ == end_) return false;
    value = *at_++;
    if (value < 0x80) return true;
    if (at_ == end_) return false;
    value += (std::uint32_t{*at_++} << 7) - 0x80;
    if (value < 0x4000) return true;
    if (at_ == end_) return false;
    value += (std::uint32_t{*at_++} << 14) - 0x4000;
    return value < 0x200000;
  }

  bool fits(std::uint32_t encoded_length) const { return encoded_length % 2 == 0 && encoded_length / 2 <= end_ - at_; }

  [[gnu::always_inline]] bool field(std::optional<std::string_view>& bytes) {
    std::uint32_t length = 0;
    if (!number(length)) return false;
    if (length == zigzag(-1)) return bytes.reset(), true;
    if (!fits(length)) return false;
    bytes.emplace(reinterpret_cast<const char*>(at_), length / 2);
    at_ += length / 2;
    return true;
  }

  const std::uint8_t* at_;
  const std::uint8_t* end_;
};

}  // namespace braid
