// Braid, Apache-2.0.
//
// Records of `__consumer_offsets`, byte by byte as Apache Kafka 4.3 writes and reads them.
#include "actors/groups/offsets_records.hpp"

#include <catch2/catch.hpp>

namespace braid::test {

using namespace std::string_view_literals;

namespace {

CommittedOffset committed() {
  CommittedOffset result;
  result.offset = Offset{0x0102030405};
  result.leader_epoch = LeaderEpoch{3};
  result.metadata = "note";
  result.committed = Timestamp{0x0a0b0c0d0e};
  result.topic_id.bytes.fill(7);
  return result;
}

constexpr auto kOffsetKeyBytes =
    "\0\1"       // an offset
    "\0\1g"      // group
    "\0\2tt"     // topic
    "\0\0\0\14"  // partition
    ""sv;
constexpr auto kOffsetBytes =
    "\0\4"                                   // version
    "\0\0\0\1\2\3\4\5"                       // offset
    "\0\0\0\3"                               // leader epoch
    "\5note"                                 // metadata, behind its length and one
    "\0\0\0\12\13\14\15\16"                  // time of the commit
    "\1"                                     // one tagged field:
    "\0\20\7\7\7\7\7\7\7\7\7\7\7\7\7\7\7\7"  // the topic's id
    ""sv;
constexpr auto kGroupBytes =
    "\0\3"              // version
    "\0\10consumer"     // type
    "\0\0\0\7"          // generation
    "\0\5range"         // protocol
    "\0\1a"             // leader
    "\0\0\0\0\0\0\0\5"  // since
    "\0\0\0\1"          // one member:
    "\0\1a"             // id
    "\377\377"          // no instance
    "\0\1c"             // client id
    "\0\2/h"            // host
    "\0\0\1\0"          // rebalance timeout
    "\0\0\0\20"         // session timeout
    "\0\0\0\3sub"       // subscription
    "\0\0\0\0"          // assignment
    ""sv;

}  // namespace

TEST_CASE("an offset is recorded as Kafka does, and read again") {
  const StateChange record = offset_record("g", "tt", 12, committed());
  CHECK(record.key.view() == kOffsetKeyBytes);
  REQUIRE(record.value);
  CHECK(record.value->view() == kOffsetBytes);
  const auto read = std::get<OffsetRecord>(read_offsets_record(record.key, record.value));
  CHECK(read.group == "g");
  CHECK(read.topic == "tt");
  CHECK(read.partition == 12);
  REQUIRE(read.committed);
  CHECK(read.committed->offset == committed().offset);
  CHECK(read.committed->leader_epoch == committed().leader_epoch);
  CHECK(read.committed->metadata == "note");
  CHECK(read.committed->committed == committed().committed);
  CHECK(read.committed->expires == Timestamp{-1});
  CHECK(read.committed->topic_id == committed().topic_id);
  const StateChange tombstone = offset_tombstone("g", "tt", 12);
  CHECK(tombstone.key.view() == kOffsetKeyBytes);
  CHECK_FALSE(tombstone.value);
  CHECK_FALSE(std::get<OffsetRecord>(read_offsets_record(tombstone.key, std::nullopt)).committed);
}

TEST_CASE("a time that a client asked for comes back too") {
  CommittedOffset own = committed();
  own.expires = Timestamp{123456789};
  const StateChange record = offset_record("g", "t", 0, own);
  CHECK(std::get<OffsetRecord>(read_offsets_record(record.key, record.value)).committed->expires == own.expires);
}

TEST_CASE("a generation is recorded as Kafka does, and read again") {
  Generation snapshot;
  snapshot.generation = 7;
  snapshot.protocol_type = "consumer";
  snapshot.protocol = "range";
  snapshot.leader = "a";
  snapshot.since = Timestamp{5};
  snapshot.members.push_back({"a", {}, "c", "/h", 16, 256, {{"range", Bytes::copy("sub")}}, Bytes()});
  const StateChange record = group_record("g", encode_group(snapshot));
  CHECK(record.key.view() == "\0\2\0\1g"sv);
  CHECK(record.value->view() == kGroupBytes);
  const auto read = std::get<GroupRecord>(read_offsets_record(record.key, record.value));
  CHECK(read.group == "g");
  REQUIRE(read.outline);
  CHECK(read.outline->protocol_type == "consumer");
  CHECK(read.outline->since == snapshot.since);
  CHECK(read.outline->has_members);
  CHECK(encode_group(decode_group(*record.value).value()).view() == kGroupBytes);
  CHECK_FALSE(std::get<GroupRecord>(read_offsets_record(record.key, std::nullopt)).outline);

  Generation empty;
  empty.generation = 8;
  empty.protocol_type = "consumer";
  empty.since = Timestamp{9};
  CHECK(encode_group(empty).view() == "\0\3\0\10consumer\0\0\0\10\377\377\377\377\0\0\0\0\0\0\0\11\0\0\0\0"sv);
}

TEST_CASE("records that are cut short, longer, or of another version are not taken") {
  const auto is_known = [](const Bytes& key, const Bytes& value) {
    return read_offsets_record(key, value).index() != 0;
  };
  const Bytes keys[] = {Bytes::copy(kOffsetKeyBytes), Bytes::copy("\0\2\0\1g"sv)};
  const Bytes values[] = {Bytes::copy(kOffsetBytes), Bytes::copy(kGroupBytes)};
  for (int kind = 0; kind < 2; ++kind) {
    const Bytes &key = keys[kind], &value = values[kind];
    REQUIRE(is_known(key, value));
    for (std::size_t cut = 0; cut < key.size(); ++cut) CHECK_FALSE(is_known(key.slice(0, cut), value));
    for (std::size_t cut = 0; cut < value.size(); ++cut) CHECK_FALSE(is_known(key, value.slice(0, cut)));
    CHECK_FALSE(is_known(Bytes::copy(key.str() + "x"), value));
    CHECK_FALSE(is_known(key, Bytes::copy(value.str() + "x")));
    Bytes newer = Bytes::copy(value.view());
    newer.stamp()[1] = 9;
    CHECK_FALSE(is_known(key, newer));
  }
  CHECK_FALSE(is_known(Bytes::copy("\0\3\0\1g"sv), values[1]));  // Kafka's, of a kind of group that we do not have
}

}  // namespace braid::test
