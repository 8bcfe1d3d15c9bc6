// Braid, Apache-2.0.
//
// Committed offsets: the table, its records in the log, expiry, and which partition has a group.
#include <catch2/catch.hpp>
#include <set>

#include "actors/groups/coordinator_of.hpp"
#include "actors/groups/member_id.hpp"
#include "actors/groups/offset_table.hpp"
#include "actors/groups/offsets_records.hpp"

namespace braid::test {
namespace {

CommittedOffset committed(std::int64_t offset, std::int64_t at_ms = 1000) {
  CommittedOffset result;
  result.offset = Offset{offset};
  result.leader_epoch = LeaderEpoch{3};
  result.metadata = "note";
  result.committed = Timestamp{at_ms};
  result.topic_id.bytes.fill(7);
  return result;
}

std::int64_t offset_of(const OffsetTable& table, std::string_view group, std::string_view topic, int partition) {
  const CommittedOffset* found = table.find(group, topic, partition);
  return found ? found->offset.value : -1;
}

bool apply_all(OffsetTable& table, const std::vector<StateChange>& changes) {
  bool good = true;
  for (const StateChange& change : changes) good = table.apply(change.key, change.value) && good;
  return good;
}

void keep(OffsetTable& table, const std::string& group, Timestamp since, int members) {
  Generation snapshot;
  snapshot.generation = 1;
  snapshot.protocol_type = "consumer";
  snapshot.protocol = "range";
  snapshot.since = since;
  for (int i = 0; i < members; ++i) {
    snapshot.members.emplace_back();
    snapshot.members.back().id = snapshot.leader = "m" + std::to_string(i);
    snapshot.members.back().session_timeout_ms = 1000;
    snapshot.members.back().protocols = {{"range", Bytes()}};
  }
  table.keep_group(group, outline_of(snapshot), encode_group(snapshot));
}

/// Everything, in slices, as a snapshot has it.
std::vector<StateChange> live(const OffsetTable& table) {
  std::vector<StateChange> changes;
  OffsetTable::Place place;
  for (bool more = true; more;) {
    StateSlice slice;
    more = table.add_live(place, slice);
    for (StateChange& change : slice.changes()) changes.push_back(std::move(change));
  }
  return changes;
}

/// Sweeps to the end; returns how many tombstones that took.
std::size_t sweep(OffsetTable& table, const std::function<bool(const std::string& topic)>& is_due,
                  const std::string& in_use = "") {
  std::vector<StateChange> tombstones;
  OffsetTable::Place place;
  const OffsetTable::Rules rules{.is_due = [&](const std::string&, const OffsetTable::Group&, const std::string& topic,
                                               const CommittedOffset&) { return is_due(topic); },
                                 .is_in_use = [&](const std::string& group) { return group == in_use; }};
  while (table.sweep(place, rules, tombstones)) {
  }
  return tombstones.size();
}

}  // namespace

TEST_CASE("a later record replaces, a tombstone removes, and a group without anything is not known") {
  OffsetTable table;
  apply_all(table, {offset_record("g", "t", 0, committed(1)), offset_record("g", "t", 0, committed(2)),
                    offset_record("g", "t", 1, committed(3)), offset_tombstone("g", "t", 1)});
  CHECK(offset_of(table, "g", "t", 0) == 2);
  CHECK(offset_of(table, "g", "t", 1) == -1);
  apply_all(table, {offset_tombstone("g", "t", 0)});
  CHECK(table.groups().empty());
  keep(table, "g", Timestamp{1}, 0);
  apply_all(table, {offset_record("g", "t", 0, committed(1)), offset_tombstone("g", "t", 0)});
  CHECK(table.find("g"));
  apply_all(table, {group_tombstone("g")});
  CHECK(table.groups().empty());
}

TEST_CASE("a snapshot replays into the same table") {
  OffsetTable table;
  for (int group = 0; group < 40; ++group)
    for (int partition = 0; partition < 70; ++partition)
      table.commit("g" + std::to_string(group), "t" + std::to_string(partition % 3), partition,
                   committed(100 * group + partition));
  keep(table, "g1", Timestamp{10}, 2);
  keep(table, "g2", Timestamp{20}, 0);
  keep(table, "members only", Timestamp{30}, 1);
  const auto changes = live(table);
  CHECK(changes.size() == 40 * 70 + 3);
  OffsetTable again;
  REQUIRE(apply_all(again, changes));
  CHECK(again.groups().size() == 41);
  for (int group = 0; group < 40; ++group)
    for (int partition = 0; partition < 70; ++partition)
      REQUIRE(offset_of(again, "g" + std::to_string(group), "t" + std::to_string(partition % 3), partition) ==
              100 * group + partition);
  CHECK(again.find("g0")->record.empty());
  CHECK(again.has_members("g1"));
  CHECK_FALSE(again.has_members("g2"));
  CHECK(again.find("g2")->since == Timestamp{20});
  CHECK(again.find("g2")->protocol_type == "consumer");
  CHECK(again.has_members("members only"));

  CHECK(table.bytes() > 40 * 70 * 100);
  for (const auto& [name, group] : again.groups()) table.forget_group(name);
  sweep(table, [](const std::string&) { return true; });
  sweep(table, [](const std::string&) { return true; });
  CHECK(table.bytes() == 0);
}

TEST_CASE("a sweep takes out what is due, and forgets groups that have nothing left") {
  OffsetTable table;
  for (int group = 0; group < 100; ++group)
    for (int partition = 0; partition < 200; ++partition) {
      table.commit("g" + std::to_string(group), "gone" + std::to_string(partition % 7), partition, committed(1));
      if (group % 2 == 0) table.commit("g" + std::to_string(group), "stays", partition, committed(2));
    }
  table.commit("wide", "gone", 0, committed(1));
  for (int partition = 0; partition < 20000; ++partition) table.commit("wide", "stays", partition, committed(2));
  keep(table, "g1", Timestamp{10}, 1);
  keep(table, "g3", Timestamp{10}, 0);
  keep(table, "g5", Timestamp{10}, 0);
  const auto is_gone = [](const std::string& topic) { return topic != "stays"; };
  CHECK(sweep(table, is_gone, "g5") == 100 * 200 + 1);
  CHECK(table.groups().size() == 101);
  CHECK(sweep(table, is_gone, "g5") == 1);  // what was noted of "g3"
  CHECK(table.groups().size() == 50 + 1 + 2);
  CHECK(table.find("g1"));
  CHECK_FALSE(table.find("g3"));
  CHECK(table.find("g5"));
  CHECK(offset_of(table, "g2", "stays", 199) == 2);
  CHECK(sweep(table, is_gone) == 1);
}

TEST_CASE("offsets expire by their commit, or by the time when the last member left") {
  const auto expired = [](const OffsetTable& table, TopicUse use, std::int64_t now) {
    return has_expired(*table.find("g"), *table.find("g", "t", 0), use, Timestamp{now}, 10000);
  };
  OffsetTable table;
  table.commit("g", "t", 0, committed(1, 1000));
  SECTION("a group that never had members") {
    CHECK_FALSE(expired(table, TopicUse::nobody_here, 10999));
    CHECK(expired(table, TopicUse::nobody_here, 11000));
  }
  SECTION("a group with members keeps what they read, and the rest as long as without them") {
    keep(table, "g", Timestamp{4000}, 1);
    CHECK_FALSE(expired(table, TopicUse::read, 1'000'000));
    CHECK_FALSE(expired(table, TopicUse::not_read, 10999));
    CHECK(expired(table, TopicUse::not_read, 11000));
  }
  SECTION("a group whose members have gone") {
    keep(table, "g", Timestamp{1'000'000}, 0);
    CHECK_FALSE(expired(table, TopicUse::nobody_here, 1'009'999));
    CHECK(expired(table, TopicUse::nobody_here, 1'010'000));
    table.commit("g", "t", 0, committed(1, 1'005'000));
    CHECK_FALSE(expired(table, TopicUse::nobody_here, 1'014'999));
  }
  SECTION("a client asked for a time of its own") {
    CommittedOffset own = committed(1, 1000);
    own.expires = Timestamp{2000};
    table.commit("g", "t", 0, own);
    CHECK_FALSE(expired(table, TopicUse::nobody_here, 1999));
    CHECK(expired(table, TopicUse::nobody_here, 2000));
    CHECK_FALSE(expired(table, TopicUse::read, 2000));
  }
}

TEST_CASE("strings hash as Java hashes them") {
  CHECK(java_string_hash("") == 0);
  CHECK(java_string_hash("a") == 97);
  CHECK(java_string_hash("hello") == 99162322);
  CHECK(java_string_hash("polygenelubricants") == INT32_MIN);
  CHECK(java_string_hash("Gr\xc3\xbc\xc3\x9f") == ((('G' * 31 + 'r') * 31 + 0xfc) * 31 + 0xdf));
  CHECK(java_string_hash("\xf0\x9f\x98\x80") == static_cast<std::int32_t>(0xd83d * 31 + 0xde00));
  CHECK(java_string_hash("\xff") == 0xfffd);
}

TEST_CASE("a group's partition is the absolute hash, and 0 where there is none") {
  CHECK(offsets_partition("hello", 50).value == 99162322 % 50);
  CHECK(offsets_partition("polygenelubricants", 50).value == 0);
  for (const char* name : {"orders", "billing-consumer", "x", "connect-cluster"}) {
    CHECK(offsets_partition(name, 8).value >= 0);
    CHECK(offsets_partition(name, 8).value < 8);
  }
}

TEST_CASE("member ids begin with the client's name and are UUIDs of version 4") {
  const std::string id = make_member_id("rdkafka", 0x0123456789abcdef, 0xfedcba9876543210);
  CHECK(id == "rdkafka-01234567-89ab-4def-bedc-ba9876543210");
  CHECK(make_member_id(std::string(40000, 'x'), 1, 2).size() == 255 + 37);
}

}  // namespace braid::test
