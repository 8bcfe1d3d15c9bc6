// Braid, Apache-2.0.
//
// What a journal knows of a log's transactions is what the log's batches say: behind failed writes, footers that were
// built late, checkpoints and crashes.
#include <map>
#include <random>

#include "model/batch_builder.hpp"
#include "support/seed.hpp"
#include "unit/persistence/journal_fixture.hpp"

namespace braid {

namespace {

TransactionIndex::Contents from_batches(const std::vector<std::string>& batches) {
  TransactionIndex::Contents contents;
  std::map<ProducerId, Offset> open;
  for (const std::string& text : batches) {
    const Bytes batch = Bytes::copy(text);
    const BatchHeader header = *read_batch_header(batch);
    if (!header.is_control()) {
      open.emplace(header.producer_id, header.base_offset);
      continue;
    }
    const auto ended = open.extract(header.producer_id);
    if (ended && decode_marker(batch) == Marker::abort)
      contents.aborted.push_back({header.producer_id, ended.mapped(), header.base_offset});
  }
  std::ranges::stable_sort(contents.aborted, {}, &AbortedTransaction::producer);
  contents.open.assign(open.begin(), open.end());
  return contents;
}

/// As a partition does it.
void submit_transactional(JournalFixture& fixture, ProducerId producer, std::optional<Marker> marker) {
  BatchBuilder builder;
  builder.add(Timestamp{1}, "key", std::string(200, 'x'));
  Bytes batch = marker ? encode_marker({producer, ProducerEpoch{0}}, *marker, 0, Timestamp{1})
                       : builder.finish(Compression::none, {producer, ProducerEpoch{0}, 0, true});
  const Offset base = fixture.journal->state(kFirst).end;
  stamp_batch(batch, base, LeaderEpoch{0});
  const auto settle = [&fixture, base](Errc error) {
    if (error == Errc::none) fixture.journal->transactions(kFirst)->settle(Offset(base.value + 1));
  };
  if (fixture.submit(kFirst, batch, 1, settle) == Errc::none)
    fixture.journal->producers(kFirst).appended(*read_batch_header(batch), batch, base, Timestamp{1});
}

void check_against_log(JournalFixture& fixture) {
  const TransactionIndex::Contents expected = from_batches(fixture.read_all(kFirst));
  const TransactionIndex& index = fixture.journal->producers(kFirst).transactions();
  const TransactionIndex::Contents found = index.as_of(Offset(INT64_MAX));
  REQUIRE(found.open == expected.open);
  REQUIRE(found.aborted == expected.aborted);
  std::optional<Offset> first;
  for (const auto& [producer, from] : expected.open) first = std::min(first.value_or(from), from);
  REQUIRE(index.first_unstable() == first);
}

}  // namespace

TEST_CASE("open and aborted transactions are those that the log has, whatever has happened to the journal") {
  const std::uint64_t first = test_seed();
  std::size_t aborted = 0;
  for (std::uint64_t seed = first; seed < first + 60; ++seed) {
    INFO("seed " << seed);
    std::mt19937_64 random(seed);
    JournalFixture fixture(seed, {.file_bytes = 4096});
    fixture.open();
    fixture.journal->create(kFirst, ShardId(1));
    for (int round = 0; round < 40; ++round) {
      if (random() % 6 == 0) fixture.disk.fail_any(1 + random() % 5);
      for (std::uint64_t left = 1 + random() % 12; left > 0; --left) {
        const std::uint64_t kind = random() % 5;
        submit_transactional(fixture, ProducerId(static_cast<std::int64_t>(random() % 4)),
                             kind < 2 ? std::optional(static_cast<Marker>(kind)) : std::nullopt);
        if (random() % 16 == 0) fixture.journal->checkpoint([](Errc) {});
      }
      const std::uint64_t then = random() % 8;
      if (then != 0) fixture.loop.run();
      fixture.disk.heal();
      if (then < 3) {
        fixture.crash();
        // Footers alone have to tell it, too.
        if (then == 2)
          for (const std::string& path : fixture.disk.paths())
            if (journal::parse_checkpoint_name(path.substr(path.rfind('/') + 1))) fixture.disk.erase(path);
        fixture.open();
        fixture.journal->create(kFirst, ShardId(1));
      }
      fixture.loop.run();
      check_against_log(fixture);
    }
    aborted += fixture.journal->transactions(kFirst)->aborted_count();
  }
  CHECK(aborted > 600);
}

TEST_CASE("a marker that the log's start has passed is not taken for one that was in memory") {
  JournalFixture fixture(1, {.file_bytes = 4096});
  fixture.open();
  fixture.journal->create(kFirst, ShardId(1));
  submit_transactional(fixture, ProducerId(1), std::nullopt);
  fixture.loop.run();
  REQUIRE(fixture.checkpoint() == Errc::none);
  submit_transactional(fixture, ProducerId(1), Marker::abort);
  fixture.loop.run();
  REQUIRE(fixture.set_log_start(kFirst, 2) == Errc::none);
  while (fixture.journal_files().size() < 3) REQUIRE(fixture.append(kSecond, plain_batch(0, 500)) == Errc::none);
  REQUIRE(fixture.append(kFirst, plain_batch(2), 1, Durability::memory) == Errc::none);
  REQUIRE(fixture.append(kFirst, plain_batch(3)) == Errc::none);
  fixture.crash();
  fixture.open();
  CHECK_FALSE(fixture.journal->producers(kFirst).transactions().first_unstable().has_value());
}

TEST_CASE("a journal is not whole without a marker, since what it ended would pass for committed") {
  const std::size_t damaged = GENERATE(1, 2);
  JournalFixture fixture;
  fixture.open();
  fixture.journal->create(kFirst, ShardId(1));
  for (const auto marker : std::vector<std::optional<Marker>>{{}, {}, Marker::abort, {}, Marker::commit}) {
    submit_transactional(fixture, ProducerId(1), marker);
    fixture.loop.run();
  }
  const std::string batch = fixture.read_all(kFirst).at(damaged);
  fixture.kill();
  for (const std::string& path : fixture.disk.paths())
    if (const std::size_t at = fixture.disk.content(path).find(batch); at != std::string::npos)
      fixture.disk.flip_bit(path, at + batch.size() - 1, 0);
  const RecoveryReport report = fixture.open();
  CHECK(report.damages.size() == 1);
  CHECK(report.is_whole == (damaged == 1));
}

TEST_CASE("a log that is cut anywhere and written again has the same aborted transactions, with a start at any point") {
  std::mt19937_64 random(test_seed());
  for (int round = 0; round < 2000; ++round) {
    struct Written {
      ProducerId producer;
      std::uint64_t kind;
    };
    std::vector<Written> log(20);
    for (Written& each : log) each = {ProducerId(static_cast<std::int64_t>(random() % 2)), random() % 6};
    TransactionIndex index;
    const auto write = [&](Offset from, Offset end) {
      for (Offset at = from; at < end; ++at.value) {
        const auto [producer, kind] = log[static_cast<std::size_t>(at.value)];
        kind < 2 ? index.note_marker(producer, at, static_cast<Marker>(kind)) : index.note_batch(producer, at);
        index.settle(Offset(at.value + 1));
      }
    };
    const Offset end(20), cut(static_cast<std::int64_t>(random() % 10)),
        start(cut.value + static_cast<std::int64_t>(random() % 10));
    write(Offset(0), end);
    const auto aborted = index.as_of(end).aborted;
    index.truncate(cut);
    write(cut, start);
    index.restore(index.as_of(start));
    write(start, end);
    REQUIRE(index.as_of(end).aborted == aborted);
  }
}

TEST_CASE("a transaction holds readers back until its marker is settled, and is forgotten behind its marker") {
  TransactionIndex index;
  const ProducerId a(1), b(2);
  index.note_batch(a, Offset(0));
  index.note_batch(b, Offset(1));
  index.note_marker(a, Offset(2), Marker::abort);
  index.settle(Offset(2));
  CHECK(index.first_unstable() == Offset(0));
  index.settle(Offset(3));
  CHECK(index.first_unstable() == Offset(1));
  index.forget_before(Offset(1));
  CHECK((index.aborted_count() == 1 && index.forgettings() == 0));
  index.forget_before(Offset(2));
  CHECK((index.aborted_count() == 0 && index.forgettings() == 1));
}

}  // namespace braid
