// Braid, Apache-2.0.
//
// The logs of shards that share a journal: what is committed, what is in the tail, and whose a log is.
#include "journal_fixture.hpp"
#include "persistence/journal/partition_table.hpp"
#include "persistence/journal/shard_log.hpp"
#include "persistence/queue/types.hpp"

using namespace braid;

namespace {

AppendRequest append_to(const ShardLog& log, PartitionId partition, Durability durability) {
  const Offset base = log.state(partition).end;
  return {.partition = partition,
          .batch = plain_batch(base.value),
          .base_offset = base,
          .last_offset = Offset(base.value + 9),
          .durability = durability};
}

}  // namespace

TEST_CASE("What is appended to a shard is in its tail until it is as durable as asked") {
  for (const Durability durability : {Durability::sync, Durability::os, Durability::memory}) {
    JournalFixture fixture;
    fixture.open();
    const auto one = std::make_unique<ShardLog>(ShardId(1), *fixture.journal),
               other = std::make_unique<ShardLog>(ShardId(2), *fixture.journal);
    CHECK_FALSE(one->knows(kFirst));
    CHECK(one->committed_end(kFirst) == Offset(0));
    std::vector<Offset> committed;
    for (int i = 0; i < 3; ++i)
      REQUIRE(one->append(append_to(*one, kFirst, durability), [&](Errc error) {
        REQUIRE(error == Errc::none);
        committed.push_back(one->committed_end(kFirst));
      }) == Errc::none);
    REQUIRE(other->append(append_to(*other, kSecond, durability), [](Errc) {}) == Errc::none);
    CHECK(one->state(kFirst).end == Offset(30));
    if (durability != Durability::memory) {
      CHECK(one->committed_end(kFirst) == Offset(0));
      CHECK(other->committed_end(kSecond) == Offset(0));
    }
    fixture.loop.run();
    CHECK(committed.size() == 3);
    CHECK(one->committed_end(kFirst) == Offset(30));
    CHECK(other->committed_end(kSecond) == Offset(10));
  }
}

TEST_CASE("The tail of a shard goes when the disk refuses it") {
  JournalFixture fixture;
  fixture.open();
  const auto log = std::make_unique<ShardLog>(ShardId(1), *fixture.journal);
  REQUIRE(log->append(append_to(*log, kFirst, Durability::sync), [](Errc) {}) == Errc::none);
  fixture.loop.run();
  fixture.disk.fail(SimDisk::Operation::sync);
  Errc result = Errc::none;
  REQUIRE(log->append(append_to(*log, kFirst, Durability::sync), [&](Errc error) { result = error; }) == Errc::none);
  CHECK(log->committed_end(kFirst) == Offset(10));
  CHECK(log->state(kFirst).end == Offset(20));
  fixture.loop.run();
  CHECK(result == Errc::unknown_outcome);
  CHECK(log->committed_end(kFirst) == Offset(10));
  CHECK(log->state(kFirst).end == Offset(10));
}

TEST_CASE("The log of a queue has the shard that its id names, whatever entry it is first seen in") {
  const QueueId queue = queue_id(ShardId(200), 7);
  CHECK(shard_of(queue) == ShardId(200));
  CHECK(number_of(queue) == 7);
  journal::PartitionTable table;
  CHECK(table[table.find_or_insert(queue_partition(queue, 9), ShardId(1))].shard == ShardId(200));
  CHECK(table[table.find_or_insert(PartitionId(5), ShardId(1))].shard == ShardId(1));
}

TEST_CASE("A log that begins anew behind its drop is read back as the new one, from a footer too") {
  for (const bool has_footer : {false, true}) {
    JournalFixture fixture(1, {.file_bytes = 4096});
    fixture.open();
    REQUIRE(fixture.append(kFirst, plain_batch(1), 10) == Errc::none);
    REQUIRE(fixture.journal->set_log_start(kFirst, Offset(8), nullptr) == Errc::none);
    REQUIRE(fixture.journal->drop(kFirst, nullptr) == Errc::none);
    REQUIRE(fixture.append(kFirst, plain_batch(2), 5) == Errc::none);
    if (has_footer) REQUIRE(fixture.append(kSecond, plain_batch(3, 5000)) == Errc::none);
    fixture.crash();
    fixture.open();
    CHECK(fixture.journal->state(kFirst).end == Offset(5));
    CHECK(fixture.read(kFirst, 0).batches == std::vector{plain_batch(2)});
  }
}
