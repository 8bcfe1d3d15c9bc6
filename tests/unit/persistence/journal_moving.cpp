// Braid, Apache-2.0.
//
// Batches that get another place: what lives in files that are mostly dead moves on, and key compaction writes other
// bytes for the same offsets. Whatever a restart finds to go by, it finds them there.
#include "journal_fixture.hpp"
#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"

using namespace braid;

namespace {

JournalOptions small_files() {
  return {.file_bytes = 4096, .tail_cache_bytes = 0, .index_cache_bytes = 0};
}

/// Space comes back in steps: batches move, checkpoints forget their files, the files go.
void reclaim(JournalFixture& fixture) {
  for (int i = 0; i < 6; ++i) {
    fixture.journal->reclaim(1 << 20);
    fixture.loop.run();
  }
}

/// The ways in which a restart can come to know what there is.
enum class Restart { by_checkpoint, by_old_checkpoint, by_files };
void restart(JournalFixture& fixture, Restart by) {
  fixture.crash();
  std::vector<std::string> checkpoints;
  for (const std::string& path : fixture.disk.paths())
    if (path.find("checkpoint") != std::string::npos) checkpoints.push_back(path);
  REQUIRE(checkpoints.size() >= 2);  // the crash may have kept one that was to go
  if (by == Restart::by_old_checkpoint) fixture.disk.erase(checkpoints.back());
  if (by == Restart::by_files)
    for (const std::string& path : checkpoints) fixture.disk.erase(path);
  RecoveryReport report = fixture.open();
  if (by == Restart::by_files)
    std::erase_if(report.damages, [](const std::string& it) { return it.ends_with("deleted may be back"); });
  CHECK(report.damages == std::vector<std::string>{});
}

}  // namespace

TEST_CASE("A quiet log does not keep the files that others have filled") {
  const auto by = GENERATE(Restart::by_checkpoint, Restart::by_old_checkpoint, Restart::by_files);
  CAPTURE(static_cast<int>(by));
  JournalFixture fixture(1, small_files());
  fixture.open();
  std::vector<std::string> quiet, shared;
  for (int i = 0; i < 300; ++i) {
    REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
    if (i % 20 == 7) {
      quiet.push_back(plain_batch(1000 + i, 60).str());
      REQUIRE(fixture.append(kSecond, plain_batch(1000 + i, 60)) == Errc::none);
    }
    if (i % 50 == 11) {
      shared.push_back(plain_batch(2000 + i, 80).str());
      REQUIRE(fixture.append_shared({kThird, PartitionId(4), kFirst}, plain_batch(2000 + i, 80)) == Errc::none);
    }
  }
  REQUIRE(fixture.journal_files().size() > 15);
  REQUIRE(fixture.set_log_start(kFirst, fixture.journal->state(kFirst).end.value) == Errc::none);
  reclaim(fixture);
  const auto check = [&] {
    CHECK(fixture.read_all(kSecond) == quiet);
    CHECK(fixture.read_all(kThird) == shared);
    CHECK(fixture.read_all(PartitionId(4)) == shared);
    CHECK(fixture.journal->state(kFirst).log_start == fixture.journal->state(kFirst).end);
  };
  CHECK(fixture.journal_files().size() <= 5);
  const auto moved = fixture.journal->statistics().moved_bytes;
  CHECK(moved > 0);
  CHECK(moved < 6000);  // each of them once, and a shared one for all of its partitions
  check();
  for (int i = 0; i < 2; ++i) {
    restart(fixture, by);
    check();
    REQUIRE(fixture.append(kSecond, plain_batch(3000 + i, 60)) == Errc::none);
    quiet.push_back(plain_batch(3000 + i, 60).str());
    check();
    REQUIRE(fixture.checkpoint() == Errc::none);
    REQUIRE(fixture.checkpoint() == Errc::none);
  }
}

TEST_CASE("Files that could not be read for a while are emptied later") {
  const auto first_failure = GENERATE(1u, 2u, 3u);  // trailer, footer, batches
  CAPTURE(first_failure);
  JournalFixture fixture(1, small_files());
  fixture.open();
  std::vector<std::string> quiet;
  for (int i = 0; i < 300; ++i) {
    REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
    if (i % 20 != 7) continue;
    quiet.push_back(plain_batch(1000 + i, 60).str());
    REQUIRE(fixture.append(kSecond, plain_batch(1000 + i, 60)) == Errc::none);
  }
  REQUIRE(fixture.set_log_start(kFirst, fixture.journal->state(kFirst).end.value) == Errc::none);
  fixture.disk.fail(SimDisk::Operation::read, first_failure, 1000);
  reclaim(fixture);
  REQUIRE(fixture.journal_files().size() > 10);
  fixture.disk.heal();
  for (int i = 0; i < 10; ++i) reclaim(fixture);
  CHECK(fixture.journal_files().size() <= 5);
  CHECK(fixture.read_all(kSecond) == quiet);
}

TEST_CASE("Single records become larger batches on their way, and every reader still finds the same") {
  const auto by = GENERATE(Restart::by_checkpoint, Restart::by_old_checkpoint, Restart::by_files);
  CAPTURE(static_cast<int>(by));
  JournalFixture fixture(1, {.file_bytes = 16384, .tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  const auto record = [&](PartitionId log, int i, const BatchProducer& producer = {}) {
    BatchBuilder builder;
    REQUIRE(builder.add(Timestamp(1000 + i), "device", std::to_string(i)));
    Bytes batch = builder.finish(Compression::none, producer);
    stamp_batch(batch, fixture.journal->state(log).end, LeaderEpoch(1));
    return batch;
  };
  constexpr int records = 60;
  for (int i = 0; i < records; ++i) {
    REQUIRE(fixture.append(kFirst, plain_batch(i, 1000)) == Errc::none);
    REQUIRE(fixture.append(kSecond, record(kSecond, i)) == Errc::none);
    REQUIRE(fixture.append(kThird, record(kThird, i, {ProducerId(7), ProducerEpoch(0), i})) == Errc::none);
  }
  REQUIRE(fixture.set_log_start(kFirst, fixture.journal->state(kFirst).end.value) == Errc::none);
  REQUIRE(fixture.set_log_start(kSecond, 5) == Errc::none);
  const auto check = [&] {
    std::vector<std::string> values;
    for (const Bytes& batch : fixture.read(kSecond, 5, records).batches) {
      auto walker = BatchWalker::open(batch, 1 << 20);
      REQUIRE(walker.has_value());
      for (RecordView one; walker->next(one);) {
        if (one.offset < Offset(5)) continue;
        CHECK(one.offset == Offset(5 + static_cast<std::int64_t>(values.size())));
        CHECK(one.timestamp == Timestamp(1000 + one.offset.value));
        values.emplace_back(*one.value);
      }
    }
    REQUIRE(values.size() == records - 5);
    CHECK(values.front() == "5");
    CHECK(values.back() == std::to_string(records - 1));
    CHECK(fixture.read_all(kThird).size() == records);  // a producer's sequence counts batches
  };
  check();
  reclaim(fixture);
  CHECK(fixture.read(kSecond, 5, records).batches.size() <= 10);
  check();
  REQUIRE(fixture.checkpoint() == Errc::none);
  REQUIRE(fixture.checkpoint() == Errc::none);
  for (int i = 0; i < 2; ++i) {
    restart(fixture, by);
    check();
    REQUIRE(fixture.checkpoint() == Errc::none);
    REQUIRE(fixture.checkpoint() == Errc::none);
  }
}

TEST_CASE("An open file that is mostly dead ends, and what lives in it moves on") {
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kSecond, plain_batch(7)) == Errc::none);
  for (int i = 0; i < 300; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 10000)) == Errc::none);
  REQUIRE(fixture.set_log_start(kFirst, 300) == Errc::none);
  CHECK(fixture.journal->statistics().disk_bytes > 3'000'000);
  reclaim(fixture);
  CHECK(fixture.journal->statistics().disk_bytes < 10'000);
  CHECK(fixture.read_all(kSecond) == std::vector<std::string>{plain_batch(7).str()});
}

TEST_CASE("No more moves than a call allows, and the next one goes on") {
  JournalFixture fixture(1, {.file_bytes = 4u << 20, .tail_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 600; ++i) REQUIRE(fixture.append(i % 4 ? kFirst : kSecond, plain_batch(i, 10000)) == Errc::none);
  REQUIRE(fixture.set_log_start(kFirst, fixture.journal->state(kFirst).end.value) == Errc::none);
  std::uint64_t moved = 0;
  for (int calls = 1; calls < 20; ++calls) {
    fixture.journal->reclaim(100'000);
    fixture.loop.run();
    const std::uint64_t now = fixture.journal->statistics().moved_bytes;
    CHECK(now - moved <= 1'200'000);  // what is read in one go
    moved = now;
  }
  CHECK(moved > 1'000'000);
  CHECK(fixture.read_all(kSecond).size() == 150);
}

TEST_CASE("Other bytes for the same offsets are there at once or not at all, over every kind of restart") {
  const auto by = GENERATE(Restart::by_checkpoint, Restart::by_old_checkpoint, Restart::by_files);
  CAPTURE(static_cast<int>(by));
  JournalFixture fixture(1, small_files());
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200), 3) == Errc::none);
  const Offset end = fixture.journal->rewritable_end(kFirst, false);
  REQUIRE(end > Offset(60));
  const auto rewrite = [&](std::int64_t first, std::int64_t last, Bytes batch) {
    std::optional<Errc> result;
    const Errc refused = fixture.journal->rewrite({kFirst, Offset(first), Offset(last), std::move(batch), Timestamp(5)},
                                                  [&](Errc error) { result = error; });
    if (refused != Errc::none) return refused;
    CHECK_FALSE(result);
    fixture.loop.run();
    REQUIRE(result);
    return *result;
  };
  CHECK(rewrite(end.value, end.value + 2, plain_batch(1)) == Errc::offset_out_of_range);  // still open
  REQUIRE(rewrite(0, 8, plain_batch(100)) == Errc::none);                                 // three batches become one
  REQUIRE(rewrite(9, 11, Bytes()) == Errc::none);
  REQUIRE(rewrite(15, 17, plain_batch(101)) == Errc::none);
  const auto check = [&] {
    const ReadResult read = fixture.read(kFirst, 0, 21);
    REQUIRE(read.error == Errc::none);
    std::vector<std::int64_t> bases;
    for (const Offset base : read.base_offsets) bases.push_back(base.value);
    REQUIRE(bases == std::vector<std::int64_t>{0, 12, 15, 18});
    CHECK(read.batches[0].str() == plain_batch(100).str());
    CHECK(read.batches[1].str() == plain_batch(4, 200).str());
    CHECK(read.batches[2].str() == plain_batch(101).str());
    CHECK(read.batches[3].str() == plain_batch(6, 200).str());
    CHECK(fixture.read(kFirst, 9, 21).base_offsets.front() == Offset(12));  // over the hole
    CHECK(fixture.journal->state(kFirst).log_start == Offset(0));
    CHECK(fixture.journal->state(kFirst).end == Offset(180));
  };
  check();
  reclaim(fixture);
  check();
  // A restart by an old checkpoint needs two of them.
  REQUIRE(fixture.checkpoint() == Errc::none);
  REQUIRE(fixture.checkpoint() == Errc::none);
  for (int i = 0; i < 2; ++i) {
    restart(fixture, by);
    check();
    REQUIRE(fixture.checkpoint() == Errc::none);
    REQUIRE(fixture.checkpoint() == Errc::none);
  }
}

TEST_CASE("What moves keeps its age, over restarts too") {
  JournalFixture fixture(1, small_files());
  fixture.open();
  const auto append = [&](PartitionId partition, int tag, std::int64_t arrived) {
    const Offset end = fixture.journal->state(partition).end;
    std::optional<Errc> result;
    REQUIRE(fixture.journal->append({.partition = partition,
                                     .shard = ShardId(1),
                                     .batch = plain_batch(tag, 200),
                                     .base_offset = end,
                                     .last_offset = end,
                                     .max_timestamp = Timestamp(1),
                                     .arrived = Timestamp(arrived)},
                                    [&](Errc error) { result = error; }) == Errc::none);
    fixture.loop.run();
    REQUIRE(result == Errc::none);
  };
  append(kSecond, 0, 10'000);
  for (int i = 0; i < 100; ++i) append(kFirst, i, 20'000 + i * 1000);
  REQUIRE(fixture.set_log_start(kFirst, 100) == Errc::none);
  for (int round = 0; round < 3; ++round) {
    reclaim(fixture);
    CHECK(fixture.journal->retention_start(kSecond, Timestamp(19'000), 10'000, -1) == Offset(0));
    CHECK(fixture.journal->retention_start(kSecond, Timestamp(21'500), 10'000, -1) == Offset(1));
    fixture.crash();
    fixture.open();
  }
  CHECK(fixture.journal->statistics().files <= 4);
}

TEST_CASE("What has just moved is written anew as soon as its new file is sealed") {
  JournalFixture fixture(1, small_files());
  fixture.open();
  REQUIRE(fixture.append(kSecond, plain_batch(1, 60)) == Errc::none);
  for (int i = 0; i < 50; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  REQUIRE(fixture.set_log_start(kFirst, fixture.journal->state(kFirst).end.value) == Errc::none);
  fixture.journal->reclaim(1 << 20);
  fixture.loop.run();
  REQUIRE(fixture.journal->statistics().moved_bytes > 0);
  CHECK(fixture.journal->rewritable_end(kSecond, false) == Offset(0));
  std::optional<Errc> result;
  const auto rewrite = [&] {
    return fixture.journal->rewrite({kSecond, Offset(0), Offset(0), plain_batch(2, 60), Timestamp(5)},
                                    [&](Errc error) { result = error; });
  };
  REQUIRE(rewrite() == Errc::overloaded);
  fixture.loop.run();
  REQUIRE(rewrite() == Errc::none);
  fixture.loop.run();
  CHECK(result == Errc::none);
  CHECK(fixture.read_all(kSecond) == std::vector{plain_batch(2, 60).str()});
}

TEST_CASE("What moves to the end of a file behind more appends than are answered in a turn is in its footer") {
  JournalFixture fixture(1, {.tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kSecond, plain_batch(1)) == Errc::none);
  fixture.journal->rewritable_end(kSecond, true);
  fixture.loop.run();
  for (int i = 0; i < 10'000; ++i) REQUIRE(fixture.submit(kFirst, plain_batch(i), 1, [](Errc) {}) == Errc::none);
  std::optional<Errc> result;
  REQUIRE(fixture.journal->rewrite({kSecond, Offset(0), Offset(0), plain_batch(2), Timestamp(5)},
                                   [&](Errc error) { result = error; }) == Errc::none);
  fixture.journal->rewritable_end(kFirst, true);
  fixture.loop.run();
  CHECK(result == Errc::none);
  CHECK(fixture.journal->rewritable_end(kSecond, false) == Offset(1));  // the file is sealed
  fixture.crash();
  fixture.open();
  CHECK(fixture.read_all(kSecond) == std::vector{plain_batch(2).str()});
}

TEST_CASE("A log whose beginning was erased still begins there, over every kind of restart") {
  const auto by = GENERATE(Restart::by_checkpoint, Restart::by_old_checkpoint, Restart::by_files);
  CAPTURE(static_cast<int>(by));
  JournalFixture fixture(1, small_files());
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  REQUIRE(fixture.journal->rewritable_end(kFirst, false) > Offset(5));
  REQUIRE(fixture.checkpoint() == Errc::none);
  std::optional<Errc> result;
  REQUIRE(fixture.journal->rewrite({kFirst, Offset(0), Offset(4), Bytes()}, [&](Errc error) { result = error; }) ==
          Errc::none);
  fixture.loop.run();
  REQUIRE(result == Errc::none);
  REQUIRE(fixture.checkpoint() == Errc::none);
  for (int i = 0; i < 3; ++i) {
    REQUIRE(fixture.journal->state(kFirst).log_start == Offset(0));
    CHECK(fixture.read(kFirst, 0).base_offsets.front() == Offset(5));
    restart(fixture, by);
    REQUIRE(fixture.checkpoint() == Errc::none);
    REQUIRE(fixture.checkpoint() == Errc::none);
  }
}

TEST_CASE("A log that is written anew has its batches where they were read, though the rewriter merges others") {
  constexpr int records = 100;
  std::size_t merged = 0, alone = 0;
  // Whoever asks does so while nothing moves, while batches move as one, or when they have.
  for (int turns = 0; turns < 300; turns += 3) {
    CAPTURE(turns);
    JournalFixture fixture(1, {.file_bytes = 64u << 10, .tail_cache_bytes = 0, .index_cache_bytes = 0});
    fixture.open();
    for (int i = 0; i < records; ++i) {
      REQUIRE(fixture.append(kFirst, plain_batch(i, 1000)) == Errc::none);
      BatchBuilder builder;
      REQUIRE(builder.add(Timestamp(1), "key", std::to_string(i)));
      Bytes batch = builder.finish();
      stamp_batch(batch, Offset(i), LeaderEpoch(1));
      REQUIRE(fixture.append(kSecond, std::move(batch)) == Errc::none);
    }
    REQUIRE(fixture.set_log_start(kFirst, records) == Errc::none);
    fixture.journal->reclaim(1 << 20);
    for (int i = 0; i < turns; ++i) fixture.loop.step();
    for (int i = 0; fixture.journal->rewritable_end(kSecond, i > 0) <= Offset(20); ++i) {
      REQUIRE(i < 3);
      fixture.loop.run();
    }
    std::optional<BatchHeader> read;
    std::optional<Errc> result;
    fixture.journal->read({kSecond, Offset(20), Offset(21)}, [&](const ReadResult& found) {
      REQUIRE(found.batches.size() == 1);
      read = *read_batch_header(found.batches[0]);
    });
    fixture.loop.run();
    REQUIRE(read);
    ++(read->record_count > 1 ? merged : alone);
    const auto erase = [&] {
      return fixture.journal->rewrite({kSecond, read->base_offset, read->last_offset(), Bytes()},
                                      [&](Errc error) { result = error; });
    };
    if (erase() == Errc::overloaded) {  // it has moved to the open file
      fixture.loop.run();
      REQUIRE(erase() == Errc::none);
    }
    fixture.loop.run();
    REQUIRE(result == Errc::none);
    reclaim(fixture);
    std::set<std::int64_t> expected, found;
    for (std::int64_t i = 0; i < records; ++i)
      if (i < read->base_offset.value || i > read->last_offset().value) expected.insert(i);
    for (const Bytes& batch : fixture.read(kSecond, 0).batches) {
      auto walker = BatchWalker::open(batch, 1 << 20);
      REQUIRE(walker);
      for (RecordView record; walker->next(record);) found.insert(record.offset.value);
    }
    REQUIRE(found == expected);
  }
  CHECK(merged > 0);
  CHECK(alone > 0);
}

TEST_CASE("A gap does not keep a file from which everything around it has gone") {
  JournalFixture fixture(1, small_files());
  fixture.open();
  for (int i = 0; i < 3; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 60)) == Errc::none);
  const auto fill = [&] {
    for (int i = 0; i < 40; ++i) REQUIRE(fixture.append(kSecond, plain_batch(i, 200)) == Errc::none);
  };
  const auto rewrite = [&](std::int64_t offset, Bytes batch) {
    std::optional<Errc> result;
    REQUIRE(fixture.journal->rewrite({kFirst, Offset(offset), Offset(offset), std::move(batch)},
                                     [&](Errc error) { result = error; }) == Errc::none);
    fixture.loop.run();
    REQUIRE(result == Errc::none);
  };
  fill();
  REQUIRE(fixture.journal->rewritable_end(kFirst, false) == Offset(3));
  rewrite(0, plain_batch(10, 60));
  rewrite(1, Bytes());
  rewrite(2, plain_batch(12, 60));  // beside the first one, in the same file
  fill();
  rewrite(0, plain_batch(20, 60));
  rewrite(2, plain_batch(22, 60));
  fill();
  REQUIRE(fixture.set_log_start(kSecond, 120) == Errc::none);
  reclaim(fixture);
  CHECK(fixture.journal->statistics().disk_bytes < 10'000);
  CHECK(fixture.read(kFirst, 0).batches.size() == 2);
}

TEST_CASE("Nothing is written anew across the place where a log has been cut") {
  const bool erases = GENERATE(false, true);
  CAPTURE(erases);
  JournalFixture fixture(1, small_files());
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  REQUIRE(fixture.journal->rewritable_end(kFirst, false) > Offset(6));
  ShardPosition position = fixture.journal->shard_position(ShardId(1));
  position.mark = Bytes::copy(std::string("mark"));
  const std::vector<LogCut> cuts{LogCut{kFirst, Offset(4)}};
  fixture.journal->write_position(position, cuts, [](Errc) {});
  fixture.loop.run();
  REQUIRE(fixture.journal->state(kFirst).end == Offset(4));
  const Errc refused =
      fixture.journal->rewrite({kFirst, Offset(2), Offset(6), erases ? Bytes() : plain_batch(100)}, [](Errc) {});
  REQUIRE(refused == Errc::offset_out_of_range);
  fixture.loop.run();
  std::vector<std::string> left;
  for (int i = 0; i < 4; ++i) left.push_back(plain_batch(i, 200).str());
  CHECK(fixture.read_all(kFirst) == left);
}

TEST_CASE("A rewrite that has waited for a checkpoint while its log was cut is not there after a restart") {
  const bool erases = GENERATE(false, true);
  CAPTURE(erases);
  JournalFixture fixture(1, small_files());
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.journal->rewritable_end(kFirst, true);  // what follows lies in one file, which gets no footer
  fixture.loop.run();
  fixture.journal->checkpoint([](Errc) {});
  std::optional<Errc> result;
  const RewriteRequest request{kFirst, Offset(6), Offset(8), erases ? Bytes() : plain_batch(100)};
  REQUIRE(fixture.journal->rewrite(request, [&](Errc error) { result = error; }) == Errc::none);
  // A repair, from a replica that has merged these offsets.
  ShardPosition position = fixture.journal->shard_position(ShardId(1));
  position.mark = Bytes::copy(std::string("mark"));
  const std::vector<LogCut> cuts{LogCut{kFirst, Offset(4)}};
  fixture.journal->write_position(position, cuts, [](Errc) {});
  const ShardBatch merged{{{kFirst, Offset(4)}}, plain_batch(200), 9};
  fixture.journal->append_entry(ShardId(1), {Term(0), RaftIndex(0), merged}, [](Errc) {});
  fixture.loop.run();
  CHECK(result == Errc::offset_out_of_range);
  fixture.crash();
  fixture.open();
  const ReadResult read = fixture.read(kFirst, 4);
  REQUIRE(read.batches.size() == 1);
  CHECK(read.batches.front().str() == merged.batch.str());
}
