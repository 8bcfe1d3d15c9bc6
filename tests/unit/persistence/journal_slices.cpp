// Braid, Apache-2.0.
//
// Half a million partitions with a batch each: whatever the journal does about all of them, no turn of its loop takes
// long. Processor time is what counts here, on a disk that costs nothing.
#include <malloc.h>

#include <catch2/catch.hpp>
#include <ctime>
#include <deque>

#include "persistence/journal/journal.hpp"

using namespace braid;

namespace {

constexpr std::uint64_t kPartitions = 1'000'000;
#ifdef BRAID_RELEASE
constexpr double kLongestMs = 10;
#else
constexpr double kLongestMs = 300;
#endif

double processor_ms() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) * 1000 + static_cast<double>(now.tv_nsec) / 1e6;
}

/// Runs one task after the other and keeps the time of the longest.
struct Turns {
  std::deque<std::function<void()>> tasks;
  double longest_ms = 0;

  void take(const std::function<void()>& task) {
    const double begin = processor_ms();
    task();
    longest_ms = std::max(longest_ms, processor_ms() - begin);
  }
  void run() {
    while (!tasks.empty()) {
      const auto task = std::move(tasks.front());
      tasks.pop_front();
      take(task);
    }
  }
};

class NoFile final : public File {
 public:
  explicit NoFile(Turns& turns) : turns_(turns) {}
  void write(std::uint64_t, std::vector<Bytes>, IoDone done) override { answer(std::move(done)); }
  void sync(IoDone done) override { answer(std::move(done)); }
  void sync(std::shared_ptr<File>, Bytes, IoDone done) override { answer(std::move(done)); }
  void read(std::uint64_t, std::size_t, std::function<void(IoResult<Bytes>)> done) override {
    turns_.tasks.push_back([done = std::move(done)] { done(Unexpected{IoError{}}); });
  }
  IoResult<std::uint64_t> size_now() override { return std::uint64_t{0}; }
  IoResult<Timestamp> changed_now() override { return Timestamp(0); }
  IoResult<Bytes> read_now(std::uint64_t, std::size_t) override { return Bytes{}; }
  Outcome<IoError> write_now(std::uint64_t, const Bytes&) override { return ok; }
  Outcome<IoError> truncate_now(std::uint64_t) override { return ok; }
  Outcome<IoError> sync_now() override { return ok; }

 private:
  void answer(IoDone done) {
    turns_.tasks.push_back([done = std::move(done)] { done(ok); });
  }
  Turns& turns_;
};

class NoDisk final : public Disk {
 public:
  explicit NoDisk(Turns& turns) : turns_(turns) {}
  IoResult<std::shared_ptr<File>> open(const std::string&, Open) override { return file(); }
  IoResult<std::vector<std::string>> list(const std::string&) override { return std::vector<std::string>{}; }
  Outcome<IoError> make_directories(const std::string&) override { return ok; }
  Outcome<IoError> remove(const std::string&) override { return ok; }
  Outcome<IoError> rename(const std::string&, const std::string&) override { return ok; }
  Outcome<IoError> sync_directory(const std::string&) override { return ok; }
  void create(const std::string&, std::function<void(IoResult<std::shared_ptr<File>>)> done) override {
    turns_.tasks.push_back([this, done = std::move(done)] { done(file()); });
  }
  void remove_later(const std::string&, IoDone done) override { answer(std::move(done)); }
  void rename_later(const std::string&, const std::string&, IoDone done) override { answer(std::move(done)); }
  void measure_volume(const std::string&, std::function<void(IoResult<VolumeSize>)>) override {}
  IoResult<VolumeSize> measure_volume_now(const std::string&) override { return VolumeSize{}; }
  void allocate(const std::string&, std::uint64_t, IoDone done) override { answer(std::move(done)); }
  void at_turn_end(std::function<void()> work) override { turns_.tasks.push_back(std::move(work)); }
  void in_next_turn(std::function<void()> work) override { turns_.tasks.push_back(std::move(work)); }

 private:
  std::shared_ptr<File> file() { return std::make_shared<NoFile>(turns_); }
  void answer(IoDone done) {
    turns_.tasks.push_back([done = std::move(done)] { done(ok); });
  }
  Turns& turns_;
};

}  // namespace

TEST_CASE("The partitions of a shard are found without a look at those of others", "[timed]") {
  constexpr std::uint32_t shards = 1024, in_one_turn = 16;  // so many replicas may leave at a tick
  Turns turns;
  NoDisk disk(turns);
  auto opened = Journal::open(disk, {.directory = "/journal"});
  REQUIRE(opened);
  Journal& journal = **opened;
  for (std::uint64_t id = 0; id < kPartitions; ++id)
    journal.create(PartitionId(id), ShardId(static_cast<std::uint32_t>(id % shards)));
  std::size_t found = 0;
  turns.take([&] {
    for (std::uint32_t shard = 0; shard < in_one_turn; ++shard) found += journal.partitions_of(ShardId(shard)).size();
  });
  CHECK(found == in_one_turn * (kPartitions / shards + 1));
  CHECK(turns.longest_ms < kLongestMs);
}

TEST_CASE("However many partitions there are, no turn of the journal's loop takes long", "[timed]") {
  Turns turns;
  NoDisk disk(turns);
  auto opened = Journal::open(disk, {.directory = "/journal", .tail_cache_bytes = 1 << 20});
  REQUIRE(opened);
  Journal& journal = **opened;
  const Bytes batch = Bytes::copy(std::string(100, 'x'));
  std::size_t refused = 0;
  const auto write_to_all = [&] {
    for (std::uint64_t first = 0; first < kPartitions; first += 500) {
      turns.take([&] {
        for (std::uint64_t id = first; id < first + 500; ++id) {
          const Offset end = journal.state(PartitionId(id)).end;
          refused += journal.append({.partition = PartitionId(id),
                                     .shard = ShardId(0),
                                     .batch = batch,
                                     .base_offset = end,
                                     .last_offset = end},
                                    [](Errc) {}) == Errc::none
                         ? 0
                         : 1;
        }
      });
      turns.run();
    }
  };
  const auto check = [&](const char* what) {
    CAPTURE(what);
    CHECK(std::exchange(turns.longest_ms, 0) < kLongestMs);
  };
  write_to_all();
  check("appends, and the footers of full files");

  std::optional<Errc> written;
  turns.take([&] { journal.checkpoint([&](Errc error) { written = error; }); });
  turns.run();
  CHECK(written == Errc::none);
  check("a checkpoint");

  std::uint32_t cursor = 0;
  std::vector<PartitionId> slice;
  bool more = true;
  while (more) {
    slice.clear();
    turns.take([&] {
      more = journal.next_partitions(cursor, 2000, slice);
      for (const PartitionId partition : slice)
        journal.set_log_start(partition, journal.state(partition).end, [](Errc) {});
    });
    turns.run();
  }
  turns.take([&] { journal.reclaim(1 << 20); });
  turns.run();
  check("retention, and the removal of files");
  turns.take([&] { CHECK(journal.statistics().files < 10); });
  check("statistics");
  CHECK(refused == 0);
}

TEST_CASE("However many producers a partition has, no turn of the journal's loop takes long", "[timed]") {
  // As in a broker (runtime/freed_memory.cpp). Else one turn pays for the small blocks that all others have freed.
  ::mallopt(M_MXFAST, 0);
  constexpr std::int64_t most = 100'000;
  const PartitionId partition(1);
  Turns turns;
  NoDisk disk(turns);
  auto opened = Journal::open(disk, {.directory = "/journal", .file_bytes = 16 << 20, .tail_cache_bytes = 1 << 20});
  REQUIRE(opened);
  Journal& journal = **opened;
  const Bytes batch = Bytes::copy(std::string(100, 'x'));
  std::size_t refused = 0;
  const auto write = [&](std::int64_t number, std::int32_t sequence) {
    const Offset end = journal.state(partition).end;
    const Timestamp now(1'700'000'000'000 + end.value);
    if (journal.append(
            {.partition = partition, .shard = ShardId(0), .batch = batch, .base_offset = end, .last_offset = end},
            [](Errc) {}) != Errc::none)
      ++refused;
    // They do not come in the order of their ids.
    const ProducerId id(number * 7919 % 1'000'003);
    journal.producers(partition).appended(id, ProducerEpoch(0), {sequence, sequence, end, end, now}, now);
    journal.producers(partition).keep_at_most(most);
  };
  const auto write_from = [&](std::int64_t begin, std::int64_t end, std::int32_t sequence) {
    for (std::int64_t first = begin; first < end; first += 100) {
      turns.take([&] {
        for (std::int64_t number = first; number < first + 100; ++number) write(number, sequence);
      });
      turns.run();
    }
  };
  const auto check = [&](const char* what) {
    CAPTURE(what);
    CHECK(std::exchange(turns.longest_ms, 0) < kLongestMs);
  };
  for (std::int32_t sequence = 0; sequence < 5; ++sequence) write_from(0, most, sequence);
  REQUIRE(journal.statistics().files > 2);
  check("appends, and the footers of full files");

  std::optional<Errc> written;
  turns.take([&] { journal.checkpoint([&](Errc error) { written = error; }); });
  turns.run();
  CHECK(written == Errc::none);
  check("a checkpoint");

  write_from(most, most + 1000, 0);
  CHECK(journal.producers(partition).all().size() <= static_cast<std::size_t>(most));
  check("too many");

  // A failed write does so for each of its batches.
  const Offset cut(journal.state(partition).end.value - 100);
  turns.take([&] {
    for (int i = 0; i < 100; ++i) journal.producers(partition).truncate(cut);
  });
  check("the last batches are taken back");

  SECTION("they expire") {
    turns.take([&] { journal.expire_producers(partition, Timestamp(1'800'000'000'000), 1000); });
  }
  SECTION("their partition is dropped") {
    turns.take([&] { journal.drop(partition, [](Errc) {}); });
  }
  turns.run();
  CHECK(journal.transactions(partition) == nullptr);
  check("their end");
  CHECK(refused == 0);
}
