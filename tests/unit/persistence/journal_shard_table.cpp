// Braid, Apache-2.0.
//
// The journal as the log of its shards: terms and indexes, whose files they are, and files of earlier formats.
#include <fstream>
#include <sstream>

#include "journal_fixture.hpp"
#include "persistence/journal/shard_table.hpp"
#include "persistence/queue/types.hpp"
#include "support/seed.hpp"
#include "support/source_tree.hpp"

using namespace braid;
using namespace braid::journal;

namespace {

PartitionId log_in(std::uint32_t shard, std::uint64_t number = 1) {
  return queue_partition(queue_id(ShardId(shard), number), 0);
}

std::string path_of_file(std::uint64_t id) {
  return "/data/journal/" + file_name(id);
}

/// Term, first index, commit, last index.
using Stand = std::array<std::uint64_t, 4>;
Stand stand_of(const JournalFixture& fixture, std::uint32_t shard) {
  const ShardPosition at = fixture.journal->shard_position(ShardId(shard));
  return {at.term.value, at.first.value, at.committed.value, at.last.value};
}

struct StoredEntry {
  std::uint32_t position;
  EntryHeader header;
  Bytes body;
};
std::vector<StoredEntry> entries_of_file(const JournalFixture& fixture, std::uint64_t id) {
  const Bytes content = Bytes::copy(fixture.disk.content(path_of_file(id)));
  std::vector<StoredEntry> entries;
  for (std::uint32_t at = kFileHeaderBytes; at < content.size();) {
    const auto header = decode_entry_header(content.span().subspan(at), file_seed(id), at);
    if (!header || at + entry_bytes(header->body_length) > content.size()) break;
    entries.push_back({at, *header, content.slice(at + kEntryHeaderBytes, header->body_length)});
    at += entry_bytes(header->body_length);
  }
  return entries;
}

/// A file begins with a table; each entry behind it has its shard's next index, and no lower term.
void check_numbering(const std::vector<StoredEntry>& entries) {
  std::map<ShardId, ShardEntry> last;
  const auto follows = [&](const ShardEntry& entry) {
    REQUIRE(entry.index.value == last[entry.shard].index.value + 1);
    REQUIRE(entry.term >= last[entry.shard].term);
    last[entry.shard] = entry;
  };
  REQUIRE((entries.empty() || entries.front().header.kind == EntryKind::shard_table));
  for (const auto& [position, header, body] : entries) {
    if (crc32c(body.span()) != header.body_checksum) return;  // torn
    if (header.is_moved()) {
      REQUIRE((header.index.value == 0 && header.sharing.groups == 0));
    } else if (header.kind == EntryKind::shard_table) {
      ByteReader in(body);
      const ShardPositions table = decode_shards(in).value();
      for (const ShardPosition& at : table) {
        if (position != kFileHeaderBytes) REQUIRE(at.last == last[at.shard].index);
        last[at.shard] = {at.shard, at.term, at.last};
      }
    } else if (header.kind == EntryKind::shared_batch) {
      const SharedPrefix prefix = decode_prefix(header, body.span()).value();
      for (const ShardEntry& group : prefix.groups) follows(group);
    } else {
      follows(header.shard_entry());
    }
  }
}

std::string refusal_of(JournalFixture& fixture) {
  const std::uint64_t bytes = fixture.disk.used_bytes();
  fixture.view = fixture.loop.attach(fixture.disk);
  const auto opened = Journal::open(*fixture.view, fixture.options);
  REQUIRE_FALSE(opened);
  CHECK(fixture.disk.used_bytes() == bytes);
  return opened.error();
}

}  // namespace

TEST_CASE("What changes a shard is an entry with its next index, committed when it is on the disk") {
  JournalFixture fixture(1, {.term = Term(7)});
  fixture.open();
  REQUIRE(fixture.append(log_in(2), plain_batch(0)) == Errc::none);
  REQUIRE(fixture.append(log_in(4), plain_batch(0), 1, Durability::memory) == Errc::none);
  REQUIRE(fixture.append_shared({log_in(2), log_in(3), log_in(2, 2)}, plain_batch(1), 1, Durability::os) == Errc::none);
  CHECK(stand_of(fixture, 2) == Stand{7, 1, 1, 2});
  CHECK(stand_of(fixture, 3) == Stand{7, 1, 0, 1});
  const LogStart starts[] = {{log_in(2), Offset(2)}, {log_in(2, 2), Offset(1)}};
  REQUIRE(fixture.journal->set_log_starts(starts, [](Errc) {}) == Errc::none);
  REQUIRE(fixture.drop(log_in(3)) == Errc::none);
  REQUIRE(fixture.drop(log_in(4)) == Errc::none);
  GENERATE(true, false) ? fixture.crash() : fixture.shut();
  fixture.options.term = Term(GENERATE(3u, 9u));
  fixture.open();
  CHECK(stand_of(fixture, 2) == Stand{7, 1, 3, 3});
  CHECK(stand_of(fixture, 3) == Stand{7, 1, 2, 2});
  CHECK(stand_of(fixture, 4) == Stand{0, 1, 0, 0});
  for (const LogStart& start : starts) CHECK(fixture.journal->state(start.partition).log_start == start.offset);
  REQUIRE(fixture.append(log_in(2), plain_batch(2)) == Errc::none);
  CHECK(stand_of(fixture, 2) == Stand{std::max<std::uint64_t>(fixture.options.term.value, 7), 1, 4, 4});
}

TEST_CASE("A shard's log is whole from the open file on, and goes on when all its files have gone") {
  JournalFixture fixture(1, {.file_bytes = 4096});
  fixture.open();
  for (int i = 0; i < 30; ++i) REQUIRE(fixture.append(log_in(2), plain_batch(i)) == Errc::none);
  CHECK(stand_of(fixture, 2) == Stand{1, entries_of_file(fixture, 2).at(1).header.index.value, 30, 30});
  REQUIRE(fixture.drop(log_in(2)) == Errc::none);
  REQUIRE(fixture.append(log_in(3), plain_batch(0, 4000)) == Errc::none);
  fixture.journal->reclaim(0);
  fixture.loop.run();
  REQUIRE(fixture.journal_files().front() == path_of_file(3));
  fixture.kill();
  if (GENERATE(true, false))
    for (const std::string& path : fixture.disk.paths())
      if (path.find("checkpoint") != std::string::npos) fixture.disk.erase(path);
  fixture.open();
  CHECK(stand_of(fixture, 2) == Stand{1, 32, 31, 31});
}

TEST_CASE("Indexes have no gaps and committed ones stay, whatever the disk refuses") {
  const std::uint64_t first_seed = test_seed();
  for (std::uint64_t seed = first_seed; seed < first_seed + 100; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    JournalFixture fixture(seed, {.file_bytes = 8192});
    fixture.loop = ManualLoop(seed | 1);
    fixture.open();
    for (int life = 0; life < 4; ++life) {
      for (int step = 0; step < 150; ++step) {
        const auto shard = static_cast<std::uint32_t>(random() % 3);
        const PartitionId one = log_in(shard), two = log_in(shard, 2);
        const LogStart ends[] = {{one, fixture.journal->state(one).end}, {two, fixture.journal->state(two).end}};
        const Durability durability = random() % 2 ? Durability::os : Durability::sync;
        const auto ignore = [](Errc) {};
        const std::uint64_t what = random() % 30;
        if (what == 0) fixture.disk.fail(random() % 2 ? SimDisk::Operation::write : SimDisk::Operation::sync);
        if (what == 1) fixture.journal->checkpoint(ignore);
        if (what == 2) fixture.journal->reclaim(5000);
        if (what == 3) fixture.journal->set_log_starts(ends, ignore);
        if (what < 15)
          fixture.submit(one, plain_batch(step), 1, ignore, durability);
        else
          fixture.submit_shared({one, log_in(3), two}, plain_batch(step), 1, ignore, durability);
        for (auto turns = random() % 5; turns > 0; --turns) fixture.loop.step();
      }
      std::vector<ShardPosition> before;
      for (std::uint32_t shard = 0; shard < 4; ++shard)
        before.push_back(fixture.journal->shard_position(ShardId(shard)));
      fixture.disk.heal();
      random() % 2 ? fixture.crash() : fixture.kill();
      ++fixture.options.term.value;
      REQUIRE(fixture.open().lost.empty());
      for (const ShardPosition& was : before) REQUIRE(fixture.journal->shard_position(was.shard).last >= was.committed);
      for (const std::string& path : fixture.journal_files())
        check_numbering(entries_of_file(fixture, *parse_file_name(path.substr(path.rfind('/') + 1))));
    }
  }
}

TEST_CASE("A start tells which shard has lost which entries, also one that wrote nothing behind them") {
  JournalFixture fixture;
  fixture.open();
  for (const std::uint32_t shard : {2, 3, 3, 2, 4})
    REQUIRE(fixture.append(log_in(shard), plain_batch(0)) == Errc::none);
  for (int i = 0; i < 17; ++i) REQUIRE(fixture.append(log_in(2), plain_batch(i, 1 << 20)) == Errc::none);
  fixture.kill();
  const auto entries = entries_of_file(fixture, 1);
  for (const std::size_t hit : {2, 3, 4}) fixture.disk.flip_bit(path_of_file(1), entries[hit].position + 20, 0);
  CHECK(fixture.open().lost ==
        std::vector<LostEntries>{{ShardId(2), RaftIndex(2), RaftIndex(2)}, {ShardId(3), RaftIndex(1), RaftIndex(2)}});
  CHECK(stand_of(fixture, 3) == Stand{1, 3, 2, 2});
}

TEST_CASE("An append that fills a write has the fate of that write, not of the next") {
  JournalFixture fixture;
  fixture.open();
  REQUIRE(fixture.append(kThird, plain_batch(0)) == Errc::none);
  std::vector<Errc> answers;
  const auto note = [&](Errc error) { answers.push_back(error); };
  fixture.disk.limit_bytes(fixture.disk.used_bytes() + (9u << 20) + 1000);
  fixture.submit_shared(GENERATE(std::vector{kFirst}, std::vector{kFirst, kSecond}), plain_batch(1, 9u << 20), 1, note);
  fixture.submit(kThird, plain_batch(2, 50000), 1, note);
  fixture.loop.run();
  CHECK(answers == std::vector{Errc::none, Errc::storage_failed});
  fixture.disk.heal();
  fixture.kill();
  fixture.open();
  CHECK(fixture.journal->state(kFirst).end == Offset(1));
}

TEST_CASE("A staged entry is seen by nobody") {
  JournalFixture fixture;
  fixture.open();
  for (const std::uint32_t shard : {2, 3}) REQUIRE(fixture.append(log_in(shard), plain_batch(0)) == Errc::none);
  fixture.kill();
  StoredEntry entry = entries_of_file(fixture, 1).at(1);
  entry.header.flags |= EntryHeader::kStaged;
  std::string content = fixture.disk.content(path_of_file(1));
  encode(entry.header, file_seed(1), entry.position, reinterpret_cast<std::uint8_t*>(&content[entry.position]));
  fixture.disk.put(path_of_file(1), content);
  CHECK(fixture.open().damages.empty());
  CHECK(fixture.journal->partitions() == std::vector{log_in(3)});
}

TEST_CASE("One file of another node, broker or version stops the start, and nothing is touched") {
  const JournalOwner owner{.cluster = 5, .node = 77};
  JournalFixture fixture(1, {.owner = owner, .file_bytes = 4096});
  fixture.open();
  for (int i = 0; i < 60; ++i) REQUIRE(fixture.append(kFirst, plain_batch(i)) == Errc::none);
  CHECK(Journal::find_owner(*fixture.view, fixture.options.directory) == owner);
  fixture.shut();
  const auto refusal_with = [&](const FileHeader& header) {
    std::string content = fixture.disk.content(path_of_file(1));
    encode(header, reinterpret_cast<std::uint8_t*>(content.data()));
    fixture.disk.put(path_of_file(1), content);
    return refusal_of(fixture);
  };
  CHECK_THAT(refusal_with({.id = 1, .owner = {5, 78}}), Catch::Contains("another node"));
  CHECK_THAT(refusal_with({.id = 1, .owner = {6, 77}}), Catch::Contains("another broker"));
  CHECK_THAT(refusal_with({.version = kFormatVersion + 1, .id = 1, .owner = owner}), Catch::Contains("later version"));
}

// The programs of their time wrote these: 25 batches for one partition, 25 that two share, a checkpoint, then a kill.
TEST_CASE("Journals of earlier formats are taken over") {
  const std::string format = GENERATE("format1", "format2");
  CAPTURE(format);
  JournalFixture fixture(1, {.owner = {5, 77}, .file_bytes = 4096, .tail_cache_bytes = 0});
  for (const auto& file : std::filesystem::directory_iterator(source_tree() / "tests/unit/persistence/data" / format)) {
    std::ostringstream content;
    content << std::ifstream(file.path(), std::ios::binary).rdbuf();
    fixture.disk.put("/data/journal/" + file.path().filename().string(), content.str());
  }
  std::vector<std::string> batches;
  for (int i = 0; i < 25; ++i) batches.push_back(plain_batch(i).str());
  for (std::uint64_t start = 1; start < 5; ++start) {
    CHECK(fixture.open().damages.empty());
    CHECK(stand_of(fixture, 1) == Stand{start == 1 ? 0u : 1u, 2, start, start});
    for (const PartitionId partition : {kFirst, kSecond, kThird}) CHECK(fixture.read_all(partition) == batches);
    batches.push_back(plain_batch(100).str());
    REQUIRE(fixture.append_shared({kFirst, kSecond, kThird}, plain_batch(100)) == Errc::none);
    start == 3 ? fixture.shut() : fixture.crash();
  }
}
