// Braid, Apache-2.0.
#include "model/short_record.hpp"

#include <catch2/catch.hpp>
#include <string>
#include <vector>

using namespace braid;

namespace {

/// Returns whether the bytes begin with a record.
bool require_same_reading(std::string_view bytes) {
  RecordCursor general(bytes), shortcut(bytes);
  RawRecord expected, found;
  const bool is_record = read_record(general, expected);
  const bool is_same = ShortRecordReader::read(shortcut, found) == is_record && shortcut.failed() == general.failed() &&
                       shortcut.remaining() == general.remaining() &&
                       (!is_record || (found.timestamp_delta == expected.timestamp_delta &&
                                       found.offset_delta == expected.offset_delta && found.key == expected.key &&
                                       found.value == expected.value && found.header_bytes == expected.header_bytes &&
                                       found.header_count == expected.header_count));
  if (!is_same) FAIL("the readers differ on " << Catch::Detail::stringify(std::string(bytes.substr(0, 40))));
  return is_record;
}

std::string record_of(std::int64_t delta, std::optional<std::string_view> key, std::size_t value_bytes,
                      bool has_header) {
  ByteWriter body, whole;
  body.u8(0);
  body.zigzag64(delta);
  body.zigzag32(static_cast<std::int32_t>(delta / 4));
  body.zigzag64(key ? std::ssize(*key) : -1);
  body.raw(key.value_or(""));
  body.zigzag64(static_cast<std::int64_t>(value_bytes));
  body.raw(std::string(value_bytes, 'v'));
  body.raw(has_header ? std::string_view("\x02\x02h\x01") : std::string_view("\0", 1));
  whole.zigzag64(static_cast<std::int64_t>(body.size()));
  whole.raw(body.view());
  return std::string(whole.view());
}

}  // namespace

TEST_CASE("the shortcut for short records reads what the general reader does, at every length of a number") {
  for (const std::int64_t delta : {0, -1, 63, 64, -65, 8191, 8192, -8193, 1048575, 1048576, 2000000000})
    for (const std::size_t value_bytes : {0, 1, 63, 64, 8191, 8192, 1048576})
      for (const auto key : {std::optional<std::string_view>(), std::optional<std::string_view>("key")})
        for (const bool has_header : {false, true})
          REQUIRE(require_same_reading(record_of(delta, key, value_bytes, has_header) + "next"));
}

TEST_CASE("the shortcut for short records rejects what the general reader does") {
  const std::string record = record_of(300, "key", 70, GENERATE(false, true));
  for (std::size_t size = 0; size < record.size(); ++size) {
    const std::vector<char> cut(record.begin(), record.begin() + static_cast<std::ptrdiff_t>(size));
    REQUIRE_FALSE(require_same_reading({cut.data(), cut.size()}));
    for (int byte = 0; byte < 256; ++byte) {
      std::string changed = record;
      changed[size] = static_cast<char>(byte);
      require_same_reading(changed);
    }
  }
}
