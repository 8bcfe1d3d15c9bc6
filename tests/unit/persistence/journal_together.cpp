// Braid, Apache-2.0.
//
// Many logs that lie between each other, read at the same time: each gets its own, and the disk is not asked for each
// batch.
#include "journal_fixture.hpp"

using namespace braid;

namespace {

constexpr std::uint64_t kLogs = 200;

struct Reader {
  std::int64_t next = 0;
  std::vector<std::string> found;
};

/// All logs from where their readers stand to their ends, at once.
void read_on(JournalFixture& fixture, std::vector<Reader>& readers) {
  std::function<void(std::uint64_t)> go_on = [&](std::uint64_t log) {
    Reader& reader = readers[log];
    if (reader.next == fixture.journal->state(PartitionId(log)).end.value) return;
    fixture.journal->read(
        {.partition = PartitionId(log), .from = Offset(reader.next), .limit = Offset(INT64_MAX), .max_bytes = 2000},
        [&, log](const ReadResult& result) {
          REQUIRE(result.error == Errc::none);
          REQUIRE_FALSE(result.batches.empty());
          for (const Bytes& batch : result.batches) readers[log].found.push_back(batch.str());
          readers[log].next += static_cast<std::int64_t>(result.batches.size());
          go_on(log);
        });
  };
  for (std::uint64_t log = 0; log < kLogs; ++log) go_on(log);
  fixture.loop.run();
}

}  // namespace

TEST_CASE("Hundreds of logs that are read at once share what the disk brings") {
  JournalFixture fixture(1, {.file_bytes = 2u << 20, .tail_cache_bytes = 1u << 16});
  fixture.open();
  std::vector<std::vector<std::string>> written(kLogs);
  std::vector<Reader> readers(kLogs);
  std::int64_t tag = 0;
  std::uint64_t batches = 0;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 50; ++i) {
      for (std::uint64_t log = 0; log < kLogs; ++log) {
        // One now and then is larger than what readers share.
        ++tag;
        const Bytes batch = plain_batch(tag, tag % 1999 == 0 ? 100'000 : 100 + static_cast<std::size_t>(tag % 300));
        written[log].push_back(batch.str());
        ++batches;
        REQUIRE(fixture.submit(PartitionId(log), batch, 1, [](Errc error) { CHECK(error == Errc::none); }) ==
                Errc::none);
      }
      fixture.loop.run();
    }
    // The last file goes on growing between the rounds.
    if (round == 1) {
      fixture.shut();
      fixture.open();
    }
    read_on(fixture, readers);
    for (std::uint64_t log = 0; log < kLogs; ++log) CHECK(readers[log].found == written[log]);
  }
  CHECK(fixture.journal->statistics().disk_reads < batches / 5);
}

TEST_CASE("Readers of scattered batches who begin far from each other come together") {
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  constexpr std::int64_t kRounds = 1000;
  for (std::int64_t round = 0; round < kRounds; ++round) {
    for (std::uint64_t log = 0; log < kLogs; ++log)
      fixture.submit(
          PartitionId(log), plain_batch(round, 180), 1, [](Errc) {}, Durability::os);
    if (round % 100 == 0) fixture.loop.run();
  }
  REQUIRE(fixture.checkpoint() == Errc::none);
  std::vector<Reader> readers(kLogs);
  for (std::uint64_t log = 0; log < kLogs; ++log) readers[log].next = static_cast<std::int64_t>(log * 4);
  read_on(fixture, readers);
  for (const Reader& reader : readers) CHECK(reader.found.back() == plain_batch(kRounds - 1, 180).str());
  const auto statistics = fixture.journal->statistics();
  CHECK(statistics.disk_reads < 5 * statistics.disk_bytes / (64 << 10));
}

TEST_CASE("Of many readers hardly any waits for the disk again with what it has read") {
  constexpr std::size_t kWritten = 300;
  JournalFixture fixture(3, {.file_bytes = 32 << 10, .tail_cache_bytes = 0});
  fixture.open();
  for (std::size_t i = 0; i < kWritten; ++i)
    REQUIRE(fixture.append(kFirst, plain_batch(static_cast<std::int64_t>(i), 500)) == Errc::none);
  CHECK(fixture.read(kFirst, 0, 1000, 1 << 20).batches.size() == kWritten);
  int with_some = 0, with_all = 0;
  for (int i = 0; i < 100; ++i)
    fixture.journal->read({kFirst, Offset(0), Offset(INT64_MAX)}, [&](const ReadResult& result) {
      if (!result.batches.empty() && result.batches.front() == plain_batch(0, 500)) ++with_some;
      if (result.batches.size() == kWritten) ++with_all;
    });
  fixture.loop.run();
  CHECK(with_some == 100);
  CHECK(with_all < 50);
}

TEST_CASE("Of many readers of many small batches only some are at the disk, and what is in memory passes them") {
  constexpr std::uint64_t kReaders = 100;
  JournalFixture fixture(1, {.tail_cache_bytes = 1u << 16});
  fixture.open();
  for (std::int64_t i = 0; i < 15'000; ++i) {
    fixture.submit(kFirst, plain_batch(i), 1, [](Errc) {});
    if (i % 100 == 99) fixture.loop.run();
  }
  REQUIRE(fixture.append(kSecond, plain_batch(7)) == Errc::none);
  REQUIRE_FALSE(fixture.read(kFirst, 0).batches.empty());

  const std::uint64_t reads_before = fixture.journal->statistics().disk_reads;
  std::uint64_t served = 0, overtaken = 0;
  for (std::uint64_t i = 0; i < kReaders; ++i)
    fixture.journal->read({kFirst, Offset(0), Offset(INT64_MAX)}, [&](const ReadResult& result) {
      if (!result.batches.empty() && result.batches.front() == plain_batch(0)) ++served;
      if (result.error == Errc::offset_out_of_range) ++overtaken;
    });
  CHECK(fixture.journal->statistics().disk_reads - reads_before < kReaders);
  std::size_t newest = 0;
  fixture.journal->read({kSecond, Offset(0), Offset(INT64_MAX)},
                        [&](const ReadResult& result) { newest = result.batches.size(); });
  CHECK(newest == 1);

  SECTION("all have their turn") {
    fixture.loop.run();
    CHECK(served == kReaders);
  }
  SECTION("who is overtaken by the log's start is told so, and does not go on behind it") {
    REQUIRE(fixture.set_log_start(kFirst, 15'000) == Errc::none);
    fixture.loop.run();
    CHECK(overtaken > 0);
    CHECK(served + overtaken == kReaders);
  }
  SECTION("those who wait go with the journal") {
    fixture.journal.reset();
    fixture.loop.run();
    CHECK(served == 0);
  }
}

TEST_CASE("Of many readers of one large batch only some are at the disk") {
  constexpr std::uint64_t kReaders = 320;
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kFirst, plain_batch(0, 1'000'000)) == Errc::none);

  const std::uint64_t reads_before = fixture.journal->statistics().disk_reads;
  std::uint64_t served = 0;
  for (std::uint64_t i = 0; i < kReaders; ++i)
    fixture.journal->read({kFirst, Offset(0), Offset(1)},
                          [&](const ReadResult& result) { served += result.batches.size(); });
  CHECK(fixture.journal->statistics().disk_reads - reads_before < kReaders);
  fixture.loop.run();
  CHECK(served == kReaders);
}

TEST_CASE("Reads that wait in line are answered without the disk when their asker has gone meanwhile") {
  struct Leaving final : ReadAsker {
    bool has_gone() const override { return has_left; }
    bool has_left = false;
  } asker;
  constexpr std::uint64_t kReads = 3000;
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kFirst, plain_batch(0, 250'000)) == Errc::none);

  const std::uint64_t reads_before = fixture.journal->statistics().disk_reads;
  std::uint64_t dropped = 0;
  for (std::uint64_t i = 0; i < kReads; ++i)
    fixture.journal->read({.partition = kFirst, .from = Offset(0), .limit = Offset(1), .asker = &asker},
                          [&](const ReadResult& result) { dropped += result.error == Errc::overloaded ? 1u : 0u; });
  const std::uint64_t at_disk = fixture.journal->statistics().disk_reads - reads_before;
  REQUIRE(at_disk < kReads);
  asker.has_left = true;
  CHECK(fixture.read(kFirst, 0).batches.size() == 1);
  CHECK(dropped == kReads - at_disk);
  CHECK(fixture.journal->statistics().disk_reads - reads_before == at_disk + 1);
}

TEST_CASE("The line of reads goes no further when a callback has ended the journal") {
  struct Leaving final : ReadAsker {
    bool has_gone() const override { return has_left; }
    bool has_left = false;
  } asker;
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kFirst, plain_batch(0, 1'000'000)) == Errc::none);
  int dropped = 0;
  for (int i = 0; i < 320; ++i)
    fixture.journal->read({.partition = kFirst, .from = Offset(0), .limit = Offset(1), .asker = &asker},
                          [&](const ReadResult& result) {
                            if (result.error != Errc::overloaded) return;
                            ++dropped;
                            fixture.journal.reset();
                          });
  asker.has_left = true;
  fixture.loop.run();
  CHECK(dropped == 1);
}

TEST_CASE("Reads of the same blocks are served some at a time, whether they waited for these or in line") {
  constexpr std::size_t kReaders = 3000, kBatches = 400;
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  for (std::size_t i = 0; i < kBatches; ++i) {
    fixture.submit(kFirst, plain_batch(1), 1, [](Errc) {});
    fixture.submit(kSecond, plain_batch(2, 2000), 1, [](Errc) {});
    if (i % 100 == 99) fixture.loop.run();
  }
  std::size_t served = 0, most_in_a_turn = 0;
  for (std::size_t i = 0; i < kReaders; ++i)
    fixture.journal->read({kFirst, Offset(0), Offset(INT64_MAX)},
                          [&](const ReadResult& result) { served += result.batches.empty() ? 0u : 1u; });
  for (std::size_t before = 0; fixture.loop.step(); before = served)
    most_in_a_turn = std::max(most_in_a_turn, served - before);
  CHECK(served == kReaders);
  CHECK(most_in_a_turn < 100);
}
