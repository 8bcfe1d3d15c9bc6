// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "codecs/link/clock_skew.hpp"
#include "codecs/link/filters.hpp"
#include "codecs/link/frames.hpp"
#include "codecs/mqtt/topic.hpp"

using namespace braid;
using namespace braid::links;
using namespace std::string_literals;

namespace {

Decoded decode_text(const std::string& bytes, std::size_t max_bytes = 1000) {
  return decode(Bytes::copy(bytes), max_bytes);
}

/// Returns every text of one to three of these levels.
std::vector<std::string> joined(const std::vector<std::string>& levels) {
  std::vector<std::string> all = levels;
  for (std::size_t i = 0; i < levels.size() * (1 + levels.size()); ++i)
    for (const std::string& level : levels) all.push_back(all[i] + '/' + level);
  return all;
}

}  // namespace

TEST_CASE("a link's frames keep their encoding") {
  const Batch batch{3, false, 1, 2, 0, 0, {{1, 0, 5}}, Bytes::copy("xy"s)};
  const std::string bytes = "\x07\x0d\x03\x00\x02\x04\x00\x00\x01\x02\x00\x05\x02xy"s;
  CHECK(encode(batch).view() == bytes);
  CHECK(encode(Ping{}).view() == "\x03\x00"s);
  CHECK(encode(Ack{1, 2, 3}).view() == "\x08\x03\x01\x02\x06"s);

  const Decoded decoded = decode_text(bytes + "more");
  REQUIRE(decoded.frame);
  CHECK(decoded.bytes == bytes.size());
  CHECK(std::get<Batch>(*decoded.frame).marks == batch.marks);
  CHECK(std::get<Batch>(*decoded.frame).records.view() == "xy");
}

TEST_CASE("a part of a link's frame is no error") {
  const std::string bytes(encode(Close{std::string(300, 'x')}).view());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const Decoded decoded = decode_text(bytes.substr(0, size));
    CHECK(!decoded.frame);
    CHECK(decoded.error.empty());
  }
}

TEST_CASE("a malformed frame of a link is an error, and a later version's fields are ignored") {
  CHECK(decode_text("\x7f\x00"s).error == "unknown frame type 127");
  CHECK(decode_text("\x03\xff\xff\xff\xff\xff"s).error == "a frame has an invalid length");
  CHECK(decode_text("\x03\x65"s, 100).error == "a frame has 101 bytes, and the limit is 100");
  CHECK(decode_text("\x02\x02\x05x"s).error == "a frame of type 2 is malformed");
  CHECK(decode_text("\x09\x03\xff\xff\x7f"s).error == "a frame of type 9 is malformed");
  CHECK(decode_text("\x03\x03new"s).frame);
}

TEST_CASE("a link's position keeps the first and the last mark of each epoch") {
  Position position;
  for (std::int64_t offset = 0; offset < 10; ++offset)
    advance(position, {.from = offset, .next = offset + 1, .marks = {{offset, offset < 5 ? 1 : 2, 0}}});
  CHECK(position.marks == std::vector<Mark>{{0, 1, 0}, {4, 1, 0}, {5, 2, 0}, {9, 2, 0}});
  advance(position, {.from = 5, .next = 5});
  CHECK(position.marks == std::vector<Mark>{{0, 1, 0}, {4, 1, 0}});

  const auto stored = decode_positions(encode_positions({{position}}));
  REQUIRE(stored);
  CHECK(stored->positions.at(0).next == 5);
  CHECK(stored->positions.at(0).marks == position.marks);
}

TEST_CASE("the intersection of two filters matches exactly what both match") {
  std::vector<std::string> filters = joined({"a", "b", "+", "#"});
  std::erase_if(filters, [](const std::string& each) { return !mqtt::valid_topic_filter(each); });
  const std::vector<std::string> names = joined({"a", "b", "c"});
  for (const std::string& one : filters)
    for (const std::string& other : filters) {
      const auto both = intersect_filters(one, other);
      CAPTURE(one, other);
      CHECK(std::ranges::all_of(names, [&](const std::string& name) {
        return (both && mqtt::matches(*both, name)) == (mqtt::matches(one, name) && mqtt::matches(other, name));
      }));
    }
}

TEST_CASE("the fields that version 1 of links lacks are read as 0, and are sent only if they are not") {
  const std::string of_version_1(encode(Resume{1, {}, {}, 7}).view());
  const std::string with_history(encode(Resume{1, {}, {}, 7, 300}).view());
  CHECK(with_history.size() == of_version_1.size() + 2);
  CHECK(std::get<Resume>(decode_text(of_version_1).frame.value()).history_end == 0);
  CHECK(std::get<Resume>(decode_text(with_history).frame.value()).history_end == 300);
  CHECK(decode_positions(encode_positions({{Position()}, 64})).value().history_end == 64);
}

TEST_CASE("both ends of a link measure the same skew, despite slow frames and a step of a clock") {
  constexpr std::int64_t kLatencyMs = 40, kUptimeMs = 1'000'000, kKeepAliveMs = 15'000;
  std::int64_t now_ms = 0, edge_ahead_ms = -600'000;
  ClockSkew edge, cloud;
  const auto cloud_wall = [&] { return 1'800'000'000'000 + now_ms; };
  const auto exchange = [&](std::int64_t queued_ms) {
    const auto up = edge.next_frame(cloud_wall() + edge_ahead_ms, now_ms, kKeepAliveMs);
    const auto down = cloud.next_frame(cloud_wall(), now_ms + kUptimeMs, kKeepAliveMs);
    if (up) cloud.take(*up, now_ms + kUptimeMs + kLatencyMs + queued_ms);
    if (down) edge.take(*down, now_ms + kLatencyMs);
    now_ms += kLatencyMs + queued_ms + 500;
  };
  const auto check = [&] {
    const std::int64_t ahead_ms = cloud.peer_ahead_ms(cloud_wall(), now_ms + kUptimeMs).value();
    CHECK(std::abs(ahead_ms - edge_ahead_ms) <= 5);
    CHECK(std::abs(edge.peer_ahead_ms(cloud_wall() + edge_ahead_ms, now_ms).value() + ahead_ms) <= 5);
  };
  CHECK(!cloud.peer_ahead_ms(cloud_wall(), now_ms));
  for (const std::int64_t queued_ms : {0, 0, 0, 9000}) exchange(queued_ms);
  check();
  edge_ahead_ms = 3000;
  exchange(2000);
  check();
}
