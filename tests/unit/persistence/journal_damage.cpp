// Braid, Apache-2.0.
//
// What recovery makes of files that are not as they were written: torn tails are cut, damage is reported and fenced,
// and the rest is served.
#include "journal_fixture.hpp"
#include "persistence/journal/format.hpp"

using namespace braid;
using namespace braid::journal;

namespace {

std::string file_path(std::uint64_t id) {
  return "/data/journal/" + file_name(id);
}

const std::string kNotePath = "/data/journal/synced";

/// Ten batches of two partitions, each synced on its own, in one file.
std::unique_ptr<JournalFixture> ten_batches() {
  auto fixture = std::make_unique<JournalFixture>(1, JournalOptions{.tail_cache_bytes = 0});
  fixture->open();
  for (int i = 0; i < 10; ++i) REQUIRE(fixture->append(i % 2 ? kSecond : kFirst, plain_batch(i, 120)) == Errc::none);
  return fixture;
}
constexpr std::uint32_t kEntry = 192;  // 72 + 120, a multiple of 8
constexpr std::uint32_t position_of(std::uint32_t number) {
  return kFirstBatchAt + number * kEntry;
}

}  // namespace

TEST_CASE("A torn last entry is cut, and its offsets are used again") {
  auto fixture = ten_batches();
  REQUIRE(fixture->append(kFirst, plain_batch(10, 120), 1, Durability::os) == Errc::none);
  fixture->kill();
  std::string content = fixture->disk.content(file_path(1));
  fixture->disk.put(file_path(1), content.substr(0, content.size() - 50));
  const RecoveryReport report = fixture->open();
  CHECK(report.damages.empty());
  CHECK(report.torn_bytes == kEntry - 50);
  CHECK(report.entries_scanned == 11);
  CHECK(fixture->journal->state(kFirst).end == Offset(5));
  CHECK(fixture->journal->state(kSecond).end == Offset(5));
  REQUIRE(fixture->append(kSecond, plain_batch(99)) == Errc::none);
  fixture->crash();
  CHECK(fixture->open().damages.empty());
  CHECK(fixture->read_all(kSecond).back() == plain_batch(99).str());
  CHECK(fixture->journal_files().size() == 1);
}

TEST_CASE("A last file that lost what was synced is reported, however much of it is left") {
  for (const std::uint32_t left : {position_of(9) + 50, position_of(9), position_of(4), position_of(0), 30u, 0u}) {
    CAPTURE(left);
    auto fixture = ten_batches();
    fixture->kill();
    fixture->disk.put(file_path(1), fixture->disk.content(file_path(1)).substr(0, left));
    const RecoveryReport report = fixture->open();
    REQUIRE_FALSE(report.damages.empty());
    CHECK(report.damages.back().find(file_name(1)) != std::string::npos);
    CHECK(report.damages.back().find("the newest records of any partition may have been") != std::string::npos);
    // What is left is served, what comes goes on, and once that is on the disk nothing new is wrong.
    const std::size_t kept = left < position_of(0) ? 0 : (left - position_of(0)) / kEntry;
    CHECK(fixture->read_all(kFirst).size() == (kept + 1) / 2);
    REQUIRE(fixture->append(kFirst, plain_batch(99)) == Errc::none);
    CHECK(fixture->read_all(kFirst).back() == plain_batch(99).str());
    fixture->kill();
    fixture->open();
    CHECK(fixture->read_all(kFirst).back() == plain_batch(99).str());
  }
}

TEST_CASE("A flipped bit in the last entry is no torn tail, though a power cut has taken the note of the last sync") {
  for (std::uint32_t byte = 0; byte < kEntry; ++byte) {
    CAPTURE(byte);
    auto fixture = ten_batches();
    fixture->crash();
    fixture->disk.put(kNotePath, "");
    fixture->disk.flip_bit(file_path(1), position_of(9) + byte, static_cast<int>(byte % 8));
    const RecoveryReport report = fixture->open();
    CHECK(report.damages.size() == 1);
    CHECK(report.torn_bytes == 0);
  }
}

TEST_CASE("What a power cut leaves of a write is a torn tail: a sector is missing, or is garbled") {
  for (const bool is_garbled : {false, true}) {
    auto fixture = ten_batches();
    // One sector of the entry has a single bit set, so that without it no more is wrong.
    constexpr std::size_t sector = (position_of(10) + 1024) / 512 * 512;
    std::string body(2000, 'x');
    body.replace(sector - position_of(10) - kEntryHeaderBytes, 512, std::string(511, '\0') + '\1');
    REQUIRE(fixture->append(kFirst, Bytes::copy(body), 1, Durability::os) == Errc::none);
    fixture->kill();
    std::string content = fixture->disk.content(file_path(1));
    REQUIRE(content[sector + 511] == '\1');
    content.replace(sector, 512, 512, is_garbled ? '\xff' : '\0');
    fixture->disk.put(file_path(1), content);
    const RecoveryReport report = fixture->open();
    CHECK(report.damages.empty());
    CHECK(report.torn_bytes == content.size() - position_of(10));
  }
}

TEST_CASE("A start notes what it has found, so that its end is no torn tail later") {
  auto fixture = ten_batches();
  fixture->crash();
  fixture->disk.put(kNotePath, "");
  REQUIRE(fixture->open().damages.empty());
  fixture->kill();
  fixture->disk.put(file_path(1), fixture->disk.content(file_path(1)).substr(0, position_of(9)));
  CHECK_FALSE(fixture->open().damages.empty());
}

TEST_CASE("A last file that is gone is reported, also when the one before it has its footer") {
  JournalFixture fixture(1, {.file_bytes = 4096, .tail_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.kill();
  std::vector<std::string> files = fixture.journal_files();
  while (fixture.disk.content(files.back()).empty()) {  // created ahead of its use
    fixture.disk.erase(files.back());
    files.pop_back();
  }
  fixture.disk.erase(files.back());
  const RecoveryReport report = fixture.open();
  REQUIRE(report.damages.size() == 1);
  CHECK(report.damages[0].find("it was the last") != std::string::npos);
  const std::int64_t end = fixture.journal->state(kFirst).end.value;
  CHECK(end > 20);
  REQUIRE(fixture.append(kFirst, plain_batch(99)) == Errc::none);
  fixture.kill();
  CHECK(fixture.open().damages.empty());
  CHECK(fixture.journal->state(kFirst).end == Offset(end + 1));
}

TEST_CASE("A reader gets past what is damaged, and the journal says what it is until it has left the log") {
  auto fixture = ten_batches();
  fixture->kill();
  fixture->disk.flip_bit(file_path(1), position_of(4) + kEntryHeaderBytes + 10, 3);  // a batch
  fixture->disk.flip_bit(file_path(1), position_of(7) + 20, 3);                      // an entry's header
  fixture->open();
  using Ranges = std::vector<DamagedRange>;
  CHECK(fixture->journal->damaged_ranges() == Ranges{{kFirst, Offset(2), Offset(2)}, {kSecond, Offset(3), Offset(3)}});
  for (const auto& [partition, at] : {std::pair(kFirst, 2), std::pair(kSecond, 3)}) {
    const ReadResult result = fixture->read(partition, at);
    CHECK(result.error == Errc::damaged);
    REQUIRE(result.readable_from == Offset(at + 1));
    CHECK(fixture->read(partition, at + 1).batches.size() == static_cast<std::size_t>(4 - at));
  }
  REQUIRE(fixture->set_log_start(kFirst, 3) == Errc::none);
  CHECK(fixture->journal->damaged_ranges() == Ranges{{kSecond, Offset(3), Offset(3)}});
  REQUIRE(fixture->drop(kSecond) == Errc::none);
  CHECK(fixture->journal->damaged_ranges().empty());
}

TEST_CASE("Damage that is cut away while it is read is not held against what comes in its place") {
  auto fixture = ten_batches();
  Journal& journal = *fixture->journal;
  fixture->disk.flip_bit(file_path(1), position_of(4) + kEntryHeaderBytes + 10, 3);
  journal.read({kFirst, Offset(2), Offset(3)}, [](const ReadResult&) {});
  ShardPosition position = journal.shard_position(journal.state(kFirst).shard);
  position.mark = Bytes::literal("mark");
  journal.write_position(position, std::vector{LogCut{kFirst, Offset(2)}}, [](Errc) {});
  fixture->loop.run();
  journal.append_entry(position.shard, {Term(0), RaftIndex(0), ShardBatch{{{kFirst, Offset(2)}}, plain_batch(4), 0}},
                       [](Errc) {});
  fixture->loop.run();
  REQUIRE(journal.state(kFirst).end == Offset(3));
  CHECK(journal.damaged_ranges().empty());
}

TEST_CASE("What lies in a lost file is passed over in one step, what lies around it is read") {
  JournalFixture fixture(1, {.file_bytes = 4096, .tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.shut();
  fixture.disk.erase(file_path(2));
  fixture.open();
  const auto ranges = fixture.journal->damaged_ranges();
  REQUIRE(ranges.size() == 1);
  const ReadResult result = fixture.read(kFirst, ranges[0].first.value);
  CHECK(result.error == Errc::damaged);
  CHECK(result.readable_from.value == ranges[0].last.value + 1);
  CHECK(fixture.read(kFirst, result.readable_from.value).error == Errc::none);
}

TEST_CASE("A flipped bit in a batch in the middle is reported, and only reads of that batch fail") {
  auto fixture = ten_batches();
  fixture->kill();
  fixture->disk.flip_bit(file_path(1), position_of(4) + kEntryHeaderBytes + 10, 3);
  const RecoveryReport report = fixture->open();
  REQUIRE(report.damages.size() == 1);
  CHECK(report.damages[0].find("partition 1, offsets 2 to 2") != std::string::npos);
  CHECK(report.damages[0].find(file_name(1)) != std::string::npos);
  CHECK(fixture->journal->state(kFirst).end == Offset(5));
  CHECK(fixture->read(kFirst, 0).batches.size() == 2);
  CHECK(fixture->read(kFirst, 2).error == Errc::damaged);
  CHECK(fixture->read(kFirst, 3).batches.size() == 2);
  CHECK(fixture->read_all(kSecond).size() == 5);
  // It stays so over checkpoints, footers and restarts.
  REQUIRE(fixture->append(kFirst, plain_batch(10)) == Errc::none);
  fixture->shut();
  CHECK(fixture->open().damages.empty());
  CHECK(fixture->read(kFirst, 2).error == Errc::damaged);
  CHECK(fixture->read(kFirst, 3).batches.size() == 3);
}

TEST_CASE("A destroyed entry header in the middle is reported, and the offsets that miss are fenced") {
  auto fixture = ten_batches();
  fixture->kill();
  fixture->disk.flip_bit(file_path(1), position_of(4) + 20, 0);
  const RecoveryReport report = fixture->open();
  REQUIRE(report.damages.size() == 2);
  CHECK(report.damages[0].find("bytes " + std::to_string(position_of(4)) + " to " + std::to_string(position_of(5))) !=
        std::string::npos);
  CHECK(report.damages[1].find("partition 1: offsets 2 to 2 are lost") != std::string::npos);
  CHECK(fixture->read(kFirst, 0).batches.size() == 2);
  CHECK(fixture->read(kFirst, 2).error == Errc::damaged);
  CHECK(fixture->read(kFirst, 3).batches.size() == 2);
  CHECK(fixture->read_all(kSecond).size() == 5);
  std::optional<Offset> found;
  fixture->journal->batch_for_timestamp(kFirst, Offset(0), Timestamp(0),
                                        [&](Errc, std::optional<Offset> offset) { found = offset; });
  CHECK_FALSE(found);
  for (int round = 0; round < 2; ++round) {
    fixture->shut();
    CHECK(fixture->open().damages.empty());
    CHECK(fixture->read(kFirst, 2).error == Errc::damaged);
    CHECK(fixture->read(kFirst, 3).batches.size() == 2);
  }
}

TEST_CASE("A hole that nobody was promised is a torn tail, whatever the system wrote behind it") {
  JournalFixture fixture(1, {.tail_cache_bytes = 0});
  fixture.open();
  REQUIRE(fixture.append(kFirst, plain_batch(0, 120)) == Errc::none);
  // Two writes without a sync in between; of these only the second reached the disk.
  for (int i = 1; i < 4; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 120), 1, Durability::os) == Errc::none);
  fixture.kill();
  std::string content = fixture.disk.content(file_path(1));
  std::fill_n(content.begin() + position_of(1), kEntry, '\0');
  fixture.disk.put(file_path(1), content);
  const RecoveryReport report = fixture.open();
  CHECK(report.damages.empty());
  CHECK(report.torn_bytes == 3 * kEntry);
  CHECK(fixture.journal->state(kFirst).end == Offset(1));
  REQUIRE(fixture.append(kFirst, plain_batch(9, 120)) == Errc::none);
  fixture.crash();
  CHECK(fixture.open().damages.empty());
  CHECK(fixture.journal->state(kFirst).end == Offset(2));
}

TEST_CASE("A damaged checkpoint is reported and the older one is used") {
  auto fixture = ten_batches();
  REQUIRE(fixture->checkpoint() == Errc::none);
  REQUIRE(fixture->append(kFirst, plain_batch(10)) == Errc::none);
  REQUIRE(fixture->checkpoint() == Errc::none);
  REQUIRE(fixture->append(kFirst, plain_batch(11)) == Errc::none);
  fixture->crash();
  fixture->disk.flip_bit("/data/journal/" + checkpoint_name(2), 60, 1);
  const RecoveryReport report = fixture->open();
  REQUIRE(report.damages.size() == 1);
  CHECK(report.damages[0].find(checkpoint_name(2)) != std::string::npos);
  CHECK(report.entries_scanned == 2);
  CHECK(fixture->read_all(kFirst).size() == 7);
  fixture->crash();
  fixture->disk.flip_bit("/data/journal/" + checkpoint_name(1), 60, 1);
  const RecoveryReport without_any = fixture->open();
  REQUIRE(without_any.damages.size() == 1);
  CHECK(without_any.damages[0].ends_with("records that were deleted may be back"));
  CHECK(fixture->read_all(kFirst).size() == 7);
}

TEST_CASE("A start that finds no checkpoint says so, if a file has gone that may have told of deletions") {
  auto fixture = ten_batches();
  const bool is_reclaimed = GENERATE(true, false);
  fixture->journal->rewritable_end(kFirst, true);  // ends the file
  REQUIRE(fixture->checkpoint() == Errc::none);
  // Nothing lives in the second file, but only it says what has gone from the first.
  REQUIRE(fixture->set_log_start(kFirst, 3) == Errc::none);
  REQUIRE(fixture->append(kThird, plain_batch(10, 2 << 20)) == Errc::none);
  REQUIRE(fixture->drop(kThird) == Errc::none);
  if (is_reclaimed) fixture->journal->reclaim(0);
  fixture->loop.run();
  REQUIRE(fixture->append(kFirst, plain_batch(11)) == Errc::none);
  fixture->crash();
  for (const std::string& path : fixture->disk.paths())
    if (parse_checkpoint_name(path.substr(path.rfind('/') + 1))) fixture->disk.erase(path);

  const RecoveryReport report = fixture->open();
  CHECK(fixture->journal->state(kFirst).log_start == Offset(is_reclaimed ? 0 : 3));
  REQUIRE(report.damages.size() == (is_reclaimed ? 1 : 0));
  if (is_reclaimed) CHECK(report.damages[0].ends_with("records that were deleted may be back"));
  REQUIRE(fixture->checkpoint() == Errc::none);
  fixture->crash();
  CHECK(fixture->open().damages.empty());
}

TEST_CASE("A start keeps a dead file that the older checkpoint needs, and it goes later") {
  const bool is_followed = GENERATE(true, false);  // if not, no other file would miss it
  CAPTURE(is_followed);
  auto fixture = ten_batches();
  const auto exists = [&](const std::string& path) { return std::ranges::count(fixture->disk.paths(), path) > 0; };
  fixture->journal->rewritable_end(kFirst, true);  // ends the file
  REQUIRE(fixture->checkpoint() == Errc::none);
  // Nothing lives in the second file, but only it says what has gone from the first.
  REQUIRE(fixture->set_log_start(kFirst, 3) == Errc::none);
  REQUIRE(fixture->append(kSecond, plain_batch(10, 2 << 20)) == Errc::none);
  REQUIRE(fixture->drop(kSecond) == Errc::none);
  // The process ends between the two checkpoints that would free it.
  const std::string newest = "/data/journal/" + checkpoint_name(2);
  fixture->journal->reclaim(0);
  if (is_followed) REQUIRE(fixture->submit(kThird, plain_batch(11), 1, [](Errc) {}) == Errc::none);
  while (!exists(newest)) REQUIRE(fixture->loop.step());
  fixture->kill();
  REQUIRE(fixture->open().damages.empty());
  REQUIRE(fixture->append(kFirst, plain_batch(12)) == Errc::none);
  fixture->crash();

  fixture->disk.flip_bit(newest, 60, 1);
  const RecoveryReport report = fixture->open();
  CHECK(report.damages == std::vector{checkpoint_name(2) + ": the checkpoint is damaged and not used"});
  CHECK(report.is_whole);
  CHECK(fixture->journal->state(kFirst).log_start == Offset(3));
  CHECK(fixture->read_all(kFirst, 3).size() == 3);
  CHECK_FALSE(fixture->journal->knows(kSecond));
  fixture->journal->reclaim(0);
  fixture->loop.run();
  CHECK_FALSE(exists(file_path(2)));
}

TEST_CASE("A lost file is reported, reads of what it held fail, the rest is served") {
  JournalFixture fixture(1, {.file_bytes = 4096, .tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.shut();
  REQUIRE(fixture.journal_files().size() >= 4);
  fixture.disk.erase(file_path(2));
  const RecoveryReport report = fixture.open();
  REQUIRE(report.damages.size() == 1);
  CHECK(report.damages[0].find(file_name(2) + " is missing") != std::string::npos);
  CHECK(fixture.read(kFirst, 0).error == Errc::none);
  CHECK(fixture.read(kFirst, 20).error == Errc::damaged);
  CHECK(fixture.read(kFirst, 59).error == Errc::none);
}

TEST_CASE("A file that lost its end behind a checkpoint is reported, reads of what it held fail, the rest is served") {
  JournalFixture fixture(1, {.file_bytes = 4096, .tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.shut();
  REQUIRE(fixture.journal_files().size() >= 4);
  fixture.disk.put(file_path(2), fixture.disk.content(file_path(2)).substr(0, 1000));
  const RecoveryReport report = fixture.open();
  REQUIRE(report.damages.size() == 1);
  CHECK(report.damages[0].find(file_name(2) + ": bytes 1000 to ") != std::string::npos);
  CHECK(report.damages[0].find("are missing") != std::string::npos);
  CHECK(fixture.read(kFirst, 0).error == Errc::none);
  CHECK(fixture.read(kFirst, 20).error == Errc::damaged);
  CHECK(fixture.read(kFirst, 59).error == Errc::none);
}

TEST_CASE("A damaged section of a footer fails the reads that need it and no others") {
  JournalFixture fixture(1, {.file_bytes = 4096, .tail_cache_bytes = 0, .index_cache_bytes = 0});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i, 200)) == Errc::none);
  fixture.shut();
  const std::string content = fixture.disk.content(file_path(1));
  const auto trailer = decode_trailer(Bytes::copy(content).slice(content.size() - kTrailerBytes).span());
  REQUIRE(trailer);
  fixture.disk.flip_bit(file_path(1), trailer->footer_position + 8, 0);
  fixture.open();
  const Offset last(fixture.read(kFirst, 3).readable_from.value - 1);
  CHECK(fixture.journal->damaged_ranges() == std::vector<DamagedRange>{{kFirst, Offset(0), last}});
  CHECK(fixture.read(kFirst, 0).error == Errc::damaged);
  CHECK(fixture.read(kFirst, 59).error == Errc::none);
  // Without checkpoints the entries are read instead, and the damage is healed.
  fixture.shut();
  for (const std::string& path : fixture.disk.paths())
    if (path.find("checkpoint") != std::string::npos) fixture.disk.erase(path);
  CHECK(fixture.open().damages.empty());
  CHECK(fixture.read_all(kFirst).size() == 60);
}

TEST_CASE("A region that cannot be read is reported and never taken for a torn tail") {
  auto fixture = ten_batches();
  fixture->kill();
  // The scan reads the header, the note of the last sync, the header again, the trailer's place, and then everything in
  // one piece, which fails ten times, and so in pages.
  fixture->disk.fail(SimDisk::Operation::read, 7, 20);
  const RecoveryReport report = fixture->open();
  CHECK_FALSE(report.damages.empty());
  CHECK(report.torn_bytes == 0);
  const std::string kept = fixture->disk.content(file_path(1));
  CHECK(kept.size() >= position_of(10));
  // The sector was only hard to read: the next start finds everything.
  fixture->kill();
  fixture->open();
  CHECK(fixture->read_all(kFirst).size() == 5);
}

TEST_CASE("Reads that fail for a moment are no damage") {
  // The third is of the file's size, without which the start is refused; the fourth of its time.
  for (const std::uint64_t nth : {1, 2, 5, 6, 7}) {
    auto fixture = ten_batches();
    fixture->kill();
    fixture->disk.fail(SimDisk::Operation::read, nth, 5);
    const RecoveryReport report = fixture->open();
    CHECK(report.damages.empty());
    CHECK(report.is_whole);
    CHECK(fixture->read_all(kFirst).size() == 5);
  }
}

TEST_CASE("A disk that stops reading during recovery refuses the start, or has cost nothing") {
  const bool has_checkpoint = GENERATE(false, true);
  for (std::uint64_t nth = 1; nth <= 20; ++nth) {
    CAPTURE(has_checkpoint, nth);
    auto fixture = ten_batches();
    has_checkpoint ? fixture->shut() : fixture->kill();
    fixture->disk.fail(SimDisk::Operation::read, nth, UINT64_MAX);
    fixture->view = fixture->loop.attach(fixture->disk);
    if (const auto opened = Journal::open(*fixture->view, fixture->options))
      CHECK((*opened)->state(kFirst).end == Offset(5));
    fixture->kill();
    fixture->disk.heal();
    CHECK(fixture->open().damages.empty());
    CHECK(fixture->read_all(kFirst).size() == 5);
  }
}

TEST_CASE("Entries of one file mean nothing in another, nor at another place") {
  auto fixture = ten_batches();
  fixture->shut();
  const std::string content = fixture->disk.content(file_path(1));
  // A file system that recycles blocks could show old entries behind new ones, at the same or another position.
  fixture->open();
  REQUIRE(fixture->append(kFirst, plain_batch(10, 120)) == Errc::none);
  fixture->kill();
  std::string with_ghost = fixture->disk.content(file_path(1));
  with_ghost += content.substr(position_of(3), kEntry);
  fixture->disk.put(file_path(1), with_ghost);
  const RecoveryReport report = fixture->open();
  CHECK(report.damages.empty());
  CHECK(report.torn_bytes == kEntry);
  CHECK(fixture->journal->state(kFirst).end == Offset(6));
  CHECK(fixture->journal->state(kSecond).end == Offset(5));
}

TEST_CASE("A journal of a later version is refused, not guessed at") {
  auto fixture = ten_batches();
  fixture->kill();
  std::string content = fixture->disk.content(file_path(1));
  EntryHeader header;
  header.kind = static_cast<EntryKind>(77);
  header.partition = kFirst;
  std::string entry(kEntryHeaderBytes, '\0');
  encode(header, file_seed(1), position_of(10), reinterpret_cast<std::uint8_t*>(entry.data()));
  fixture->disk.put(file_path(1), content + entry);
  fixture->view = fixture->loop.attach(fixture->disk);
  const auto opened = Journal::open(*fixture->view, fixture->options);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().find("later version") != std::string::npos);
}
