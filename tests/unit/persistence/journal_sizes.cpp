// Braid, Apache-2.0.
//
// The size of a log of which a sealed file has only a part left: retention must not take it for more than it is.
#include "journal_fixture.hpp"

using namespace braid;

namespace {

/// 100 bytes in a first file; 1000 records in 100 bytes and one in 2000 bytes in a second; 100 bytes in the open one.
/// Compaction then leaves `left` of the large one, at offset 1001.
void compact_large_record(JournalFixture& fixture, Bytes left) {
  REQUIRE(fixture.append(kFirst, plain_batch(0, 100)) == Errc::none);
  fixture.journal->rewritable_end(kFirst, true);
  fixture.loop.run();
  REQUIRE(fixture.append(kFirst, plain_batch(1, 100), 1000) == Errc::none);
  REQUIRE(fixture.append(kFirst, plain_batch(2, 2000)) == Errc::none);
  fixture.journal->rewritable_end(kFirst, true);
  fixture.loop.run();
  REQUIRE(fixture.append(kFirst, plain_batch(3, 100)) == Errc::none);
  REQUIRE(fixture.journal->rewritable_end(kFirst, false) == Offset(1002));
  std::optional<Errc> result;
  REQUIRE(fixture.journal->rewrite({kFirst, Offset(1001), Offset(1001), std::move(left)},
                                   [&](Errc error) { result = error; }) == Errc::none);
  fixture.loop.run();
  REQUIRE(result == Errc::none);
}

enum class Since { no_restart, crash, orderly_restart };
void let_pass(JournalFixture& fixture, Since since) {
  if (since == Since::no_restart) return;
  since == Since::crash ? fixture.crash() : fixture.shut();
  REQUIRE(fixture.open().damages.empty());
}

Offset start_for_size(const JournalFixture& fixture, std::int64_t bytes) {
  return fixture.journal->retention_start(kFirst, Timestamp(0), -1, bytes);
}

}  // namespace

TEST_CASE("Retention by size does not count what compaction has taken out of a sealed file") {
  const auto since = GENERATE(Since::no_restart, Since::crash, Since::orderly_restart);
  const bool erases = GENERATE(false, true);
  CAPTURE(static_cast<int>(since), erases);
  JournalFixture fixture;
  fixture.open();
  compact_large_record(fixture, erases ? Bytes() : plain_batch(4, 50));
  let_pass(fixture, since);
  CHECK(start_for_size(fixture, 400) == Offset(0));
}

TEST_CASE("A compacted log that was weighed has its exact size, and retention goes by it") {
  const auto before = GENERATE(Since::no_restart, Since::crash, Since::orderly_restart);
  const auto after = GENERATE(Since::no_restart, Since::orderly_restart);
  CAPTURE(static_cast<int>(before), static_cast<int>(after));
  JournalFixture fixture;
  fixture.open();
  compact_large_record(fixture, plain_batch(4, 50));
  let_pass(fixture, before);
  CHECK(fixture.journal->weigh(kFirst) == 250);
  fixture.loop.run();
  let_pass(fixture, after);
  CHECK(fixture.journal->state(kFirst).bytes == 350);
  CHECK(fixture.journal->weigh(kFirst) == 350);
  CHECK(start_for_size(fixture, 251) == Offset(0));
  CHECK(start_for_size(fixture, 250) == Offset(1));
}

TEST_CASE("A log whose start has moved into a sealed file is weighed too, unless it is dropped meanwhile") {
  JournalFixture fixture;
  fixture.open();
  for (const PartitionId partition : {kFirst, kSecond}) {
    REQUIRE(fixture.append(partition, plain_batch(0, 2000)) == Errc::none);
    REQUIRE(fixture.append(partition, plain_batch(1, 100), 1000) == Errc::none);
  }
  fixture.journal->rewritable_end(kFirst, true);
  REQUIRE(fixture.append(kThird, plain_batch(2)) == Errc::none);
  REQUIRE(fixture.journal->rewritable_end(kSecond, false) == Offset(1001));
  for (const PartitionId partition : {kFirst, kSecond}) REQUIRE(fixture.set_log_start(partition, 1) == Errc::none);
  for (const PartitionId partition : {kFirst, kSecond}) CHECK(fixture.journal->weigh(partition) == 0);
  REQUIRE(fixture.drop(kFirst) == Errc::none);
  CHECK(fixture.journal->state(kSecond).bytes == 100);
}

TEST_CASE("A log that is cut again is weighed again, and one that has nothing estimated costs no read") {
  JournalFixture fixture;
  fixture.open();
  for (const int size : {2000, 300, 100}) REQUIRE(fixture.append(kFirst, plain_batch(0, size)) == Errc::none);
  fixture.journal->rewritable_end(kFirst, true);
  REQUIRE(fixture.append(kThird, plain_batch(1)) == Errc::none);
  REQUIRE(fixture.journal->rewritable_end(kFirst, false) == Offset(3));
  CHECK(fixture.journal->weigh(kFirst) == 2400);
  fixture.loop.run();
  CHECK(fixture.journal->statistics().disk_reads == 0);
  for (const std::int64_t start : {1, 2}) {
    REQUIRE(fixture.set_log_start(kFirst, start) == Errc::none);
    CHECK(fixture.journal->weigh(kFirst) == 0);
    fixture.loop.run();
    CHECK(fixture.journal->weigh(kFirst) == (start == 1 ? 400u : 100u));
  }
}
