// Braid, Apache-2.0.
//
// A replica whose journal has lost an entry must not go on as the one that has acknowledged it, however many starts lie
// between the loss and its new identity.
#include "journal_fixture.hpp"

using namespace braid;

namespace {

/// One replicated shard whose entries are all committed, in several files. Only the second has batches of `kSecond`.
struct ReplicaJournal : JournalFixture {
  static constexpr ShardId shard{1};

  explicit ReplicaJournal(std::uint64_t seed = 1) : JournalFixture(seed, {.is_in_cluster = true, .file_bytes = 4096}) {
    open();
    mark_as("old");
    while (disk.content(path(2)).empty()) replicate(kFirst);
    replicate(kSecond);
    while (disk.content(path(3)).empty()) replicate(kFirst);
    for (int i = 0; i < 3; ++i) replicate(kFirst);
  }

  static std::string path(std::uint64_t id) { return "/data/journal/" + journal::file_name(id); }
  Bytes mark() const { return journal->shard_position(shard).mark; }
  void mark_as(std::string_view text) {
    journal->write_position({.shard = shard, .mark = Bytes::copy(text)}, {}, [](Errc) {});
  }
  void replicate(PartitionId partition) {
    const RaftIndex index(journal->shard_position(shard).last.value + 1);
    const ShardBatch batch{{{partition, journal->state(partition).end}}, plain_batch(1, 200)};
    journal->append_entry(shard, {Term(1), index, batch}, [](Errc) {});
    journal->note_commit(shard, Term(1), index, {});
    loop.run();
  }
  /// The first file goes, under two checkpoints. Behind them the third is filled, and two more are begun.
  void reclaim_first_file_and_go_on() {
    REQUIRE(set_log_start(kFirst, journal->state(kFirst).end.value) == Errc::none);
    journal->reclaim(0);
    loop.run();
    REQUIRE(disk.content(path(1)).empty());
    while (disk.content(path(5)).empty()) replicate(kThird);
    kill();
  }
  std::vector<std::string> checkpoints() const {
    std::vector<std::string> paths = disk.paths();
    std::erase_if(paths, [](const std::string& it) { return it.find("/checkpoint-") == std::string::npos; });
    return paths;
  }
  /// As earlier versions wrote them behind the deletion of a large topic, on all nodes alike: rows, and no end.
  void cut_checkpoints_short() {
    constexpr std::size_t kEndBytes = 5;
    for (const std::string& it : checkpoints())
      disk.put(it, disk.content(it).substr(0, disk.content(it).size() - kEndBytes));
  }
  /// Starts.
  bool passes_for_the_old_replica() { return open().is_whole && mark().view() == "old"; }
};

}  // namespace

TEST_CASE("A replica that has lost entries is not whole again for another start") {
  const std::string fault = GENERATE(as<std::string>(), "a flipped bit", "the last file is gone", "it is cut short");
  const bool loses_power = GENERATE(false, true);
  bool has_more = true;
  for (std::uint64_t steps = 0; has_more; ++steps) {
    CAPTURE(fault, loses_power, steps);
    ReplicaJournal it(steps + 1);
    it.shut();
    it.open();
    it.replicate(kThird);
    it.kill();
    const std::string last = it.path(3), content = it.disk.content(last);
    const std::size_t header = content.size() - journal::entry_bytes(200);  // of that entry
    if (fault == "a flipped bit") it.disk.flip_bit(last, header + 20, 0);
    if (fault == "the last file is gone") it.disk.erase(last);
    if (fault == "it is cut short") it.disk.put(last, content.substr(0, header));
    REQUIRE_FALSE(it.passes_for_the_old_replica());

    // Footers and a checkpoint, and a write of another shard's, of which any part gets to the disk.
    it.journal->write_position({.shard = ShardId(2), .mark = Bytes::literal("other")}, {}, [](Errc) {});
    it.journal->checkpoint([](Errc) {});
    for (std::uint64_t step = 0; step < steps && has_more; ++step) has_more = it.loop.step();
    loses_power ? it.crash() : it.kill();
    REQUIRE_FALSE(it.passes_for_the_old_replica());

    // The one that follows it stays.
    it.mark_as("new");
    it.shut();
    CHECK(it.open().is_whole);
    CHECK(it.mark().view() == "new");
  }
}

TEST_CASE("A replica that lacks a file is not whole, though it has no checkpoint yet") {
  const std::uint64_t gone = GENERATE(1, 2);
  ReplicaJournal it;
  it.kill();
  REQUIRE(it.passes_for_the_old_replica());
  it.kill();
  it.disk.erase(it.path(gone));
  const RecoveryReport report = it.open();
  CHECK_FALSE(report.is_whole);
  REQUIRE_FALSE(report.damages.empty());
  CHECK(report.damages.front().find(journal::file_name(gone) + " is missing") != std::string::npos);
}

TEST_CASE("A replica that lacks the file of its checkpoint is not whole, though no note of a sync tells") {
  ReplicaJournal it;
  REQUIRE(it.checkpoint() == Errc::none);
  it.replicate(kThird);
  it.crash();
  it.disk.put("/data/journal/synced", "");  // it is never synced itself
  it.disk.erase(it.path(3));
  CHECK_FALSE(it.passes_for_the_old_replica());
}

TEST_CASE("The replica that follows the loss of the checkpoint's file outlasts a kill before the next checkpoint") {
  ReplicaJournal it;
  REQUIRE(it.checkpoint() == Errc::none);
  it.kill();
  it.disk.erase(it.path(3));
  REQUIRE_FALSE(it.open().is_whole);
  const auto checkpoints = it.checkpoints();
  it.disk.fail(SimDisk::Operation::name);  // the start's own is not written
  it.loop.run();
  it.mark_as("new");
  it.loop.run();
  it.kill();
  REQUIRE(it.checkpoints() == checkpoints);
  CHECK(it.open().is_whole);
  CHECK(it.mark().view() == "new");
}

TEST_CASE("A file that is missing between others makes one new replica, not one at each start") {
  ReplicaJournal it;
  it.kill();
  it.disk.erase(it.path(2));
  REQUIRE_FALSE(it.open().is_whole);
  it.mark_as("new");
  it.loop.run();
  it.crash();
  CHECK(it.open().is_whole);
  CHECK(it.mark().view() == "new");
}

TEST_CASE("A start that cannot note a loss of entries says so, and leaves the loss for the next to find") {
  int refusals = 0;
  for (std::uint64_t nth = 1; nth < 30; ++nth) {
    CAPTURE(nth);
    ReplicaJournal it;
    it.kill();
    it.disk.erase(it.path(3));
    it.disk.fail(SimDisk::Operation::name, nth, UINT64_MAX);
    it.view = it.loop.attach(it.disk);
    if (const auto opened = Journal::open(*it.view, it.options); opened)
      CHECK((*opened)->shard_position(it.shard).mark.empty());
    else
      refusals += opened.error().find("has lost entries") != std::string::npos;
    it.disk.heal();
    it.kill();
    CHECK_FALSE(it.passes_for_the_old_replica());
  }
  CHECK(refusals > 0);
}

TEST_CASE("A file that was reclaimed under checkpoints that are cut short is no loss, at any start") {
  const bool has_both = GENERATE(true, false);
  CAPTURE(has_both);
  ReplicaJournal it;
  it.reclaim_first_file_and_go_on();
  it.cut_checkpoints_short();
  if (!has_both) it.disk.erase(it.checkpoints().front());
  REQUIRE(it.passes_for_the_old_replica());
  it.crash();
  REQUIRE(it.passes_for_the_old_replica());
  for (int i = 0; i < 2; ++i) REQUIRE(it.checkpoint() == Errc::none);
  it.kill();
  CHECK(it.open().damages.empty());
  CHECK(it.mark().view() == "old");
}

TEST_CASE("A replica that lacks a file which was not reclaimed is not whole, though its checkpoints are cut short") {
  const std::uint64_t gone = GENERATE(2, 3, 4);  // before their position, at it, behind it
  CAPTURE(gone);
  ReplicaJournal it;
  it.reclaim_first_file_and_go_on();
  it.cut_checkpoints_short();
  it.disk.erase(it.path(gone));
  const RecoveryReport report = it.open();
  CHECK_FALSE(report.is_whole);
  const auto times_missed = [&](std::uint64_t id) {
    return std::ranges::count_if(report.damages, [&](const std::string& damage) {
      return damage.starts_with(journal::file_name(id) + " is missing");
    });
  };
  CHECK(times_missed(gone) == 1);
  CHECK(times_missed(1) == 0);
}

TEST_CASE("A replica that lacks a file is not whole when both checkpoints are damaged") {
  ReplicaJournal it;
  it.reclaim_first_file_and_go_on();
  for (const std::string& path : it.checkpoints()) it.disk.flip_bit(path, 60, 1);
  it.disk.erase(it.path(4));
  CHECK_FALSE(it.passes_for_the_old_replica());
}

TEST_CASE("Without a checkpoint a log keeps a first batch that moved with one whose old file is left") {
  ReplicaJournal it;
  it.replicate(kSecond);
  while (it.disk.content(it.path(5)).empty()) it.replicate(kFirst);
  const std::string third = it.disk.content(it.path(3));
  REQUIRE(it.set_log_start(kFirst, it.journal->state(kFirst).end.value) == Errc::none);
  for (int i = 0; i < 4; ++i) {
    it.journal->reclaim(1 << 20);
    it.loop.run();
  }
  REQUIRE(it.disk.content(it.path(2)).empty());
  while (it.disk.content(it.path(8)).empty()) it.replicate(kFirst);
  it.kill();
  it.disk.put(it.path(3), third);  // as if its turn to go had not come
  it.cut_checkpoints_short();
  REQUIRE(it.passes_for_the_old_replica());
  CHECK(it.read_all(kSecond).size() == 2);
}
