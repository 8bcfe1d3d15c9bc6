// Braid, Apache-2.0.
//
// A name counts if its message is stored, and only then, whichever operations of the disk fail.
#include "actors/log/publish_names.hpp"

#include <ctime>

#include "persistence/journal/shard_log.hpp"
#include "support/seed.hpp"
#include "unit/actors/turns.hpp"
#include "unit/persistence/journal_fixture.hpp"

using namespace braid;

namespace {

/// A partition that notes names as its actor does.
struct NamedLog : JournalFixture {
  using Names = std::vector<std::uint64_t>;
  static constexpr Timestamp now{1000};

  NamedLog() : JournalFixture(test_seed()) { restart(); }

  void restart() {
    names.emplace();
    crash();
    open();
    shard.emplace(ShardId(1), *journal);
  }
  /// The disk is well again behind so many pauses.
  Names load(int pauses = 0) {
    std::optional<Names> found;
    const auto later = [&](const std::function<void()>& again) {
      if (--pauses == 0) disk.heal();
      again();
    };
    names->load(*shard, now, later, [&](Names all) { found = std::move(all); });
    loop.run();
    REQUIRE(found);
    return *found;
  }
  bool publish(std::uint64_t name) {
    bool is_stored = false;
    if (names->note(*shard, {&name, 1}, now, {kFirst, shard->state(kFirst).end}) != Errc::none) return false;
    const auto ended = [&](Errc error) {
      is_stored = error == Errc::none;
      if (!is_stored) names->revoke(*shard, {&name, 1}, now);
    };
    if (const Errc refused = submit(kFirst, plain_batch(0), 1, ended); refused != Errc::none) ended(refused);
    loop.run();
    return is_stored;
  }
  /// As the host of the queues does it, but for the revocation. It does not wait.
  void submit_for_sessions(std::uint64_t name, const std::vector<QueueId>& queues, Errc expected) {
    std::vector<PartitionId> logs;
    for (const QueueId queue : queues) logs.push_back(queue_partition(queue, 0));
    REQUIRE(names->note(*shard, {&name, 1}, now, {logs.front(), shard->state(logs.front()).end}, queues) == Errc::none);
    REQUIRE(submit_shared(logs, plain_batch(0), 1, [expected](Errc error) { CHECK(error == expected); }) == Errc::none);
  }
  void end_session(QueueId queue) {
    REQUIRE(shard->drop(queue_partition(queue, 0), [](Errc) {}) == Errc::none);
  }
  /// The next write fails. Its notes and drops are written again, and the power fails before what would revoke them.
  Names names_behind_failed_write() {
    disk.fail(SimDisk::Operation::write, 1, 1'000'000);
    loop.run();
    disk.heal();
    REQUIRE(append(kSecond, plain_batch(1)) == Errc::none);
    restart();
    return load();
  }
  /// The disk is well again, and a message without a name takes the next place.
  Names names_behind_next_start() {
    disk.heal();
    REQUIRE(append(kFirst, plain_batch(1)) == Errc::none);
    restart();
    return load();
  }

  std::optional<PublishNames> names;
  std::optional<ShardLog> shard;
};

const std::vector<QueueId> kSessions{session_queue(ShardId(1), 1), session_queue(ShardId(1), 2),
                                     session_queue(ShardId(1), 3)};

}  // namespace

TEST_CASE("the name of a publish that was not stored does not count for the message that has its place") {
  const std::uint64_t nth = GENERATE(1, 2, 3), failures = GENERATE(1, 2, 3, 100);
  CAPTURE(nth, failures);
  NamedLog log;
  REQUIRE(log.publish(1));
  log.disk.fail_any(nth, failures);
  const bool is_stored = log.publish(2);
  CHECK(log.names_behind_next_start() == (is_stored ? NamedLog::Names{1, 2} : NamedLog::Names{1}));
}

TEST_CASE("the names of a partition's very first messages do not count when these were not written") {
  NamedLog log;
  for (const std::uint64_t name : {1, 2, 3}) {
    REQUIRE(log.names->note(*log.shard, {&name, 1}, log.now, {kFirst, log.shard->state(kFirst).end}) == Errc::none);
    REQUIRE(log.submit(kFirst, plain_batch(0), 1, [](Errc error) { CHECK(error != Errc::none); }) == Errc::none);
  }
  CHECK(log.names_behind_failed_write().empty());
}

TEST_CASE("the names of a session's very first messages do not count when these were not written") {
  NamedLog log;
  for (const std::uint64_t name : {1, 2, 3}) log.submit_for_sessions(name, kSessions, Errc::storage_failed);
  CHECK(log.names_behind_failed_write().empty());
}

TEST_CASE("the name of a message that was not written does not count because one of its sessions has ended") {
  const std::size_t ended = GENERATE(0u, 1u, 2u);
  CAPTURE(ended);
  NamedLog log;
  // The logs are of different lengths, so that no one's end does for another's.
  for (const QueueId queue : {kSessions[0], kSessions[1], kSessions[1], kSessions[2], kSessions[2], kSessions[2]})
    REQUIRE(log.append(queue_partition(queue, 0), plain_batch(1)) == Errc::none);
  log.submit_for_sessions(1, kSessions, Errc::storage_failed);
  log.end_session(kSessions[ended]);
  CHECK(log.names_behind_failed_write().empty());
}

TEST_CASE("the name of a message counts while any of the sessions that have it is left") {
  const std::size_t left = GENERATE(0u, 1u, 2u);
  const bool is_very_first = GENERATE(true, false);
  CAPTURE(left, is_very_first);
  NamedLog log;
  if (!is_very_first)
    for (const QueueId queue : {kSessions[0], kSessions[0], kSessions[0], kSessions[1], kSessions[1], kSessions[2]})
      REQUIRE(log.append(queue_partition(queue, 0), plain_batch(1)) == Errc::none);
  log.submit_for_sessions(1, kSessions, Errc::none);
  for (const QueueId queue : kSessions)
    if (queue != kSessions[left]) log.end_session(queue);
  log.loop.run();
  CHECK(log.names_behind_next_start() == PublishNames::spread(NamedLog::Names{1}, {&kSessions[left], 1}));
}

TEST_CASE("the name of a message counts only for those sessions for which it was written again behind a failed sync") {
  NamedLog log;
  const std::uint64_t name = 1;
  const PartitionId first = queue_partition(kSessions[0], 0);
  REQUIRE(log.names->note(*log.shard, {&name, 1}, log.now, {first, Offset(0)}, kSessions) == Errc::none);
  // The journal does that for one after the other, and the power fails behind the first.
  REQUIRE(log.append(first, plain_batch(0)) == Errc::none);
  CHECK(log.names_behind_next_start() == PublishNames::spread({&name, 1}, {&kSessions[0], 1}));
}

TEST_CASE("names outlast a start at which the disk refuses them, and one without its message does not") {
  const auto operation = GENERATE(SimDisk::Operation::write, SimDisk::Operation::sync);
  const std::uint64_t failures = GENERATE(1, 2, 100);
  CAPTURE(operation, failures);
  NamedLog log;
  REQUIRE(log.publish(1));
  const std::uint64_t cut_off = 2;
  log.names->note(*log.shard, {&cut_off, 1}, log.now, {kFirst, log.shard->state(kFirst).end});
  REQUIRE(log.append(kSecond, plain_batch(2)) == Errc::none);
  log.restart();
  log.disk.fail(operation, 1, failures);
  CHECK(log.load() == NamedLog::Names{1});
  CHECK(log.names_behind_next_start() == NamedLog::Names{1});
}

TEST_CASE("names outlast a start at which the disk cannot read, however long that takes") {
  const int pauses = GENERATE(1, 5, 6, 100);
  CAPTURE(pauses);
  NamedLog log;
  for (const std::uint64_t name : {1, 2, 3}) REQUIRE(log.publish(name));
  log.restart();
  log.disk.fail_by_chance(SimDisk::Operation::read, 1'000'000);
  CHECK(log.load(pauses) == NamedLog::Names{1, 2, 3});
}

TEST_CASE("a name that is noted later is written as soon as the disk takes anything") {
  NamedLog log;
  REQUIRE(log.publish(1));
  log.disk.fail(SimDisk::Operation::write, 1, 100);
  log.names->note_later(*log.shard, 2);
  log.names->trim(log.now);
  log.loop.run();
  CHECK(log.names_behind_next_start() == NamedLog::Names{1, 2});
}

TEST_CASE("notes do not pile up while the disk refuses them, and what is to be noted later waits for it") {
  const auto operation = GENERATE(SimDisk::Operation::write, SimDisk::Operation::sync);
  CAPTURE(operation);
  NamedLog log;
  REQUIRE(log.publish(1));
  log.disk.fail(operation, 1, 1'000'000);
  NamedLog::Names stored{1};
  for (std::uint64_t name = 2; name < 3000; ++name) {
    const std::uint64_t cut_off = ~name;
    log.names->note(*log.shard, {&cut_off, 1}, log.now, {kThird, Offset(0)});
    log.names->note_later(*log.shard, stored.emplace_back(name));
    log.names->trim(log.now);
    if (name % 50 != 0) continue;
    log.journal->sync();
    log.loop.run();
  }
  CHECK(log.shard->state(queue_partition(session_queue(ShardId(1), 0), 0)).end.value < 1500);
  log.disk.heal();
  REQUIRE(log.append(kSecond, plain_batch(2)) == Errc::none);
  log.names->trim(log.now);
  CHECK(log.names_behind_next_start() == stored);
}

TEST_CASE("notes do not pile up behind a disk that is slow") {
  NamedLog log;
  log.options.max_pending_bytes = 10'000;
  log.restart();
  for (std::uint64_t name = 1; name < 1000; ++name)
    log.names->note(*log.shard, {&name, 1}, log.now, {kFirst, Offset(0)});
  CHECK(log.journal->statistics().appended_bytes < 11'000);
}

TEST_CASE("a start reads many revocations behind many names in one short turn", "[timed]") {
  NamedLog log;
  NamedLog::Names stored;
  for (std::uint64_t name = 1; name <= 30'000; ++name) log.names->note_later(*log.shard, stored.emplace_back(name));
  log.names->trim(log.now);
  for (std::uint64_t name = 40'000; name < 41'000; ++name) {
    log.names->note(*log.shard, {&name, 1}, log.now, {kFirst, Offset(0)});
    log.names->revoke(*log.shard, {&name, 1}, log.now);
  }
  REQUIRE(log.publish(stored.emplace_back(40'500)));  // what comes behind its revocation counts
  log.restart();
  const auto cpu_us = [] {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
  };
  NamedLog::Names found;
  std::int64_t longest_us = 0, before_us = cpu_us();
  log.names->load(*log.shard, log.now, nullptr, [&](NamedLog::Names all) { found = std::move(all); });
  do {
    const std::int64_t now_us = cpu_us();
    longest_us = std::max(longest_us, now_us - std::exchange(before_us, now_us));
  } while (log.loop.step());
  CHECK(longest_us < test::most_us);
  CHECK(found == stored);
}
