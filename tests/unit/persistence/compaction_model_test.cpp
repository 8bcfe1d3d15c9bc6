// Braid, Apache-2.0.
//
// Logs at random, compacted again and again with too little memory, refused by the disk here and there, appended to in
// between; beside them a std::map of what each key is. Consumers on their way through the log have to end with the same
// map.
#include <catch2/catch.hpp>
#include <set>

#include "compaction_log.hpp"
#include "support/seed.hpp"

namespace braid::compaction {
namespace {

constexpr std::int64_t kTombstonesStayMs = 500;

using Values = std::map<std::string, std::string>;

void take_record(const Message& message, Values& values) {
  if (message.value)
    values[message.key->str()] = message.value->str();
  else
    values.erase(message.key->str());
}

/// Reads a little now and then, and has to see no value that is older than what it has.
struct Consumer {
  Offset next{0};
  Timestamp began{0};
  Values values = {};

  void read(const MemoryLog& log, std::size_t max_records) {
    for (const auto& [offset, message] : log.records(next)) {
      if (max_records-- == 0) return;
      take_record(message, values);
      next = Offset(offset.value + 1);
    }
    next = log.end();
  }
};

class World {
 public:
  explicit World(std::uint64_t seed) : random_(seed) {}

  void run() {
    for (int step = 0; step < 60; ++step) {
      now_ += static_cast<std::int64_t>(random_() % 300);
      for (auto left = random_() % 12; left > 0; --left) append();
      if (random_() % 3 == 0) consumers_.push_back({.began = Timestamp(now_)});
      if (random_() % 2 == 0) compact_log();
      read();
    }
    // Once everything is settled, each key is there once, and nothing of what was deleted.
    for (int i = 0; i < 3; ++i) {
      now_ += kTombstonesStayMs;
      dirty_from_ = complete_run();
    }
    Values left;
    for (const auto& [offset, message] : log_.records()) {
      REQUIRE(message.value.has_value());
      REQUIRE(left.emplace(message.key->str(), message.value->str()).second);
    }
    REQUIRE(left == values_);
    // Each producer can be told by its newest batch, and no other is there without records.
    std::map<ProducerId, Offset> found;
    for (const Bytes& batch : log_.batches(Offset(0))) {
      const BatchHeader header = *read_batch_header(batch);
      REQUIRE((header.record_count > 0) == (header.max_timestamp.value != -1));
      if (header.has_producer()) found[header.producer_id] = header.last_offset();
      REQUIRE((header.record_count > 0 || newest_of_producers_.at(header.producer_id) == header.last_offset()));
    }
    REQUIRE(found == newest_of_producers_);
  }

 private:
  void append() {
    constexpr Compression codecs[] = {Compression::none, Compression::none, Compression::lz4, Compression::zstd};
    BatchBuilder builder;
    for (auto left = 1 + random_() % 6; left > 0; --left) {
      Message message;
      message.timestamp = Timestamp(now_ - static_cast<std::int64_t>(random_() % 50));
      message.key = Bytes::copy("key" + std::to_string(random_() % 100));
      if (random_() % 5) message.value = Bytes::copy(std::to_string(random_()));
      builder.add(message);
      take_record(message, values_);
      sent_.emplace(Offset(log_.end().value + builder.count() - 1), message);
    }
    BatchProducer producer;
    const bool has_producer = random_() % 3 == 0;
    if (has_producer) producer = {ProducerId(static_cast<std::int64_t>(random_() % 40)), ProducerEpoch(0), 17, false};
    log_.append(builder.finish(codecs[random_() % 4], producer), LeaderEpoch(1 + now_ / 3000));
    if (has_producer) newest_of_producers_[producer.id] = Offset(log_.end().value - 1);
  }

  RunOptions options(std::size_t map_bytes) {
    std::set<Offset> newest;
    for (const auto& [_, offset] : newest_of_producers_) newest.insert(offset);
    return {.seed = {random_(), random_()},
            .dirty_from = dirty_from_,
            .tried_to = tried_to_,
            .limit = log_.end(),
            .map_bytes = map_bytes,
            .now = Timestamp(now_),
            .tombstones_stay_ms = kTombstonesStayMs,
            .merge = {.batch_bytes = 50 + random_() % 2000},
            .newest_of_producers = {newest.begin(), newest.end()}};
  }
  Offset complete_run() {
    Run run(options(64 << 10));
    REQUIRE(compact(log_, run, dirty_from_));
    REQUIRE(run.end() == log_.end());
    return run.end();
  }

  void compact_log() {
    RunOptions chosen = options(random_() % 3 ? 64 << 10 : 0);
    if (random_() % 4 == 0) chosen.youngest = Timestamp(now_ - 200);
    Run run(chosen);
    const auto before = log_.records();
    const bool disk_is_well = random_() % 3 == 0;
    const bool complete =
        compact(log_, run, dirty_from_, 1 + random_() % 9, [&] { return !disk_is_well && random_() % 2; });
    if (complete)
      dirty_from_ = run.end();
    else
      tried_to_ = std::max(tried_to_, run.end());
    REQUIRE(run.end() <= chosen.limit);

    std::map<std::string, Offset> newest;
    for (const auto& [offset, message] : before) newest[message.key->str()] = offset;
    const auto after = log_.records();
    for (const auto& [offset, message] : after) REQUIRE(message == sent_.at(offset));
    for (const auto& [offset, message] : before) {
      const bool is_newest = newest[message.key->str()] == offset;
      if (offset >= run.end() || (is_newest && message.value)) REQUIRE(after.contains(offset));
    }
  }

  void read() {
    for (Consumer& consumer : consumers_) {
      consumer.read(log_, random_() % 40);
      if (random_() % 4 == 0) {
        consumer.read(log_, SIZE_MAX);
        REQUIRE(consumer.values == values_);
      }
    }
    // Who is on the way for longer than tombstones stay may miss one, as with Kafka.
    std::erase_if(consumers_, [&](const Consumer& consumer) {
      return consumer.next < log_.end() && now_ - consumer.began.value > kTombstonesStayMs - 300;
    });
    for (Consumer& consumer : consumers_)
      if (consumer.next == log_.end()) consumer.began = Timestamp(now_);
  }

  std::mt19937_64 random_;
  std::int64_t now_ = 1'000'000;
  MemoryLog log_;
  Offset dirty_from_{0}, tried_to_{0};
  Values values_;
  std::map<ProducerId, Offset> newest_of_producers_;
  std::map<Offset, Message> sent_;
  std::vector<Consumer> consumers_;
};

TEST_CASE("compaction leaves each key's newest value, and consumers do not notice") {
  const std::uint64_t seed = test_seed();
  for (std::uint64_t round = 0; round < 60; ++round) World(seed + round).run();
}

TEST_CASE("young records wait, and so does all behind them") {
  MemoryLog log;
  const auto append = [&](std::int64_t time, std::string_view value) {
    BatchBuilder builder;
    builder.add(Timestamp(time), "a", value);
    log.append(builder.finish());
  };
  for (const std::int64_t time : {10, 20, 31, 5}) append(time, "v");
  Run run({.seed = {}, .dirty_from = Offset(0), .limit = log.end(), .map_bytes = 1000, .youngest = Timestamp(30)});
  REQUIRE(compact(log, run, Offset(0)));
  CHECK(run.end() == Offset(2));
  CHECK(run.too_young() == Timestamp(31));
  const auto left = log.records();
  CHECK(left.size() == 3);
  CHECK(left.begin()->first == Offset(1));
}

TEST_CASE("a tombstone stays while something older may lie in what cannot be read") {
  MemoryLog log;
  const auto append = [&](std::optional<std::string_view> value, bool broken) {
    BatchBuilder builder;
    builder.add(Timestamp(1), "a", value);
    Bytes batch = builder.finish(Compression::lz4);
    if (broken) batch.stamp()[kBatchHeaderBytes + 9] ^= 0x55;
    log.append(batch);
  };
  append("old", true);
  append({}, false);
  for (std::int64_t round = 0; round < 4; ++round) {
    const Offset dirty_from(round == 0 ? 0 : 2);
    Run run(
        {.seed = {}, .dirty_from = dirty_from, .limit = log.end(), .map_bytes = 1000, .now = Timestamp(round * 10)});
    REQUIRE(compact(log, run, dirty_from));
    CHECK(run.statistics().unreadable_batches == 1);
  }
  CHECK(log.records().size() == 1);
}

}  // namespace
}  // namespace braid::compaction
