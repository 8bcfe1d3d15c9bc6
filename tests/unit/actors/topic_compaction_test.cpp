// Braid, Apache-2.0.
//
// Topics that keep the newest record of each key, through a whole node: what producers are told, what consumers find,
// and that neither power cuts nor very many keys change it.
#include <map>
#include <set>

#include "actors/node/node.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_log.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

using namespace kafka;

namespace {

constexpr std::int64_t kStartMs = 1'700'000'000'000;  ///< where the simulated clock begins

/// Small files, and a look at the logs each second.
void eager(Settings& settings) {
  settings.storage.file_bytes = 64 << 10;
  settings.storage.retention_check_interval_ms = 1000;
}

struct Record {
  std::string key;
  std::optional<std::string> value;
};
Bytes keyed_batch(const std::vector<Record>& records, const BatchProducer& producer = {},
                  Compression codec = Compression::none) {
  BatchBuilder builder;
  for (const Record& record : records) builder.add(Timestamp{kStartMs}, record.key, record.value);
  return builder.finish(codec, producer);
}

std::map<std::int64_t, Record> read_log(KafkaClient& client, const std::string& topic) {
  std::map<std::int64_t, Record> found;
  for (std::int64_t from = 0;;) {
    const auto place = fetch_one(client, fetch_from(topic, {{0, from}}));
    REQUIRE(place.error_code == ErrorCode::none);
    if (from == place.high_watermark) return found;
    // However much is gone, a consumer gets on.
    REQUIRE(place.records);
    REQUIRE(place.records->size() > 0);
    for (BatchSequence batches(place.records->joined()); batches.next(); from = batches.header().next_offset().value) {
      REQUIRE(checksum_matches(batches.batch(), batches.header()));
      auto walker = BatchWalker::open(batches.batch(), 1 << 24);
      REQUIRE(walker);
      for (RecordView record; walker->next(record);)
        if (record.offset.value >= from)
          found[record.offset.value] = {std::string(*record.key),
                                        record.value ? std::optional<std::string>(*record.value) : std::nullopt};
    }
  }
}

/// Lets time pass until the log has no more than so many records.
bool shrinks_to(KafkaWorld& world, const std::string& topic, std::size_t count) {
  for (int second = 0; second < 60; ++second) {
    if (read_log(world.client(), topic).size() <= count) return true;
    world.world().run_for(1000);
  }
  return false;
}

}  // namespace

TEST_CASE("a compacted topic keeps the newest record of each key at its offset, and a tombstone for its time") {
  KafkaWorld world(eager);
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"delete.retention.ms", "600000"}});
  auto& client = world.client();
  for (int i = 0; i < 300; ++i)
    REQUIRE(produce_one(client, produce_to("t", 0, keyed_batch({{"key" + std::to_string(i % 7), std::to_string(i)}})))
                .error_code == ErrorCode::none);
  REQUIRE(produce_one(client, produce_to("t", 0, keyed_batch({{"key3", std::nullopt}, {"last", "x"}}))).base_offset ==
          300);
  REQUIRE(shrinks_to(world, "t", 8));
  const auto check = [&](bool with_tombstone) {
    auto log = read_log(world.client(), "t");
    CHECK(log.size() == (with_tombstone ? 8 : 7));
    CHECK(log[299].value == "299");
    CHECK(log[293].value == "293");
    CHECK(log[301].key == "last");
    CHECK(log.contains(300) == with_tombstone);
    CHECK(list_one(world.client(), "t", -2).offset == 0);
    CHECK(list_one(world.client(), "t", -1).offset == 302);
  };
  check(true);
  world.restart();
  check(true);
  // The tombstone goes when its time has come and something else makes a run worth while.
  world.world().run_for(700'000);
  for (int i = 0; i < 40; ++i)
    REQUIRE(produce_one(world.client(), produce_to("t", 0, keyed_batch({{"last", "x"}}))).error_code ==
            ErrorCode::none);
  REQUIRE(shrinks_to(world, "t", 8));
  world.world().run_for(700'000);
  for (int i = 0; i < 40; ++i)
    REQUIRE(produce_one(world.client(), produce_to("t", 0, keyed_batch({{"last", "x"}}))).error_code ==
            ErrorCode::none);
  CHECK(shrinks_to(world, "t", 7));
  CHECK_FALSE(read_log(world.client(), "t").contains(300));
}

TEST_CASE("compaction waits for segment.ms, and then spares the younger half, also after a restart") {
  KafkaWorld world(eager);
  world.create_topic("t", 1,
                     {{"cleanup.policy", "compact"}, {"segment.ms", "400000"}, {"min.cleanable.dirty.ratio", "0"}});
  const auto write = [&](std::int64_t time_ms) {
    for (int i = 0; i < 20; ++i) {
      BatchBuilder batch;
      batch.add(Timestamp{kStartMs + time_ms}, "a", "x");
      REQUIRE(produce_one(world.client(), produce_to("t", 0, batch.finish())).error_code == ErrorCode::none);
    }
  };
  write(0);
  world.world().run_for(380'000);
  CHECK(read_log(world.client(), "t").size() == 20);
  write(380'000);
  world.world().run_for(60'000);
  CHECK(read_log(world.client(), "t").size() == 21);
  world.restart();
  world.world().run_for(60'000);
  CHECK(read_log(world.client(), "t").size() == 21);
  world.world().run_for(300'000);
  CHECK(shrinks_to(world, "t", 1));
}

TEST_CASE("compaction begins at segment.bytes, and spares the newest half of that") {
  KafkaWorld world(eager);
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}});
  const auto write = [&](int count) {
    for (int i = 0; i < count; ++i)
      REQUIRE(
          produce_one(world.client(), produce_to("t", 0, keyed_batch({{"a", std::string(10'000, 'x')}}))).error_code ==
          ErrorCode::none);
    world.world().run_for(60'000);
    return read_log(world.client(), "t").size();
  };
  CHECK(write(100) == 100);
  const std::size_t left = write(20);
  CHECK(left >= 50);
  CHECK(left < 75);
}

TEST_CASE("who reads to the end gets there, though the last record is a tombstone whose time has passed") {
  KafkaWorld world(eager);
  world.create_topic("t", 1,
                     {{"cleanup.policy", "compact"},
                      {"segment.ms", "1"},
                      {"delete.retention.ms", "0"},
                      {"max.compaction.lag.ms", "1000"}});
  for (int i = 0; i < 20; ++i)
    REQUIRE(produce_one(world.client(), produce_to("t", 0, keyed_batch({{"a", std::nullopt}}))).error_code ==
            ErrorCode::none);
  REQUIRE(shrinks_to(world, "t", 1));
  world.world().run_for(200'000);
  CHECK(read_log(world.client(), "t").contains(19));
}

TEST_CASE("a record that is dated ahead holds compaction back for min.compaction.lag.ms, and no longer") {
  for (const std::int64_t date : {kStartMs + 1'000'000'000, std::int64_t{INT64_MAX}}) {
    CAPTURE(date);
    KafkaWorld world(eager);
    world.create_topic("t", 1,
                       {{"cleanup.policy", "compact"},
                        {"segment.ms", "1"},
                        {"min.compaction.lag.ms", "100000"},
                        {"message.timestamp.after.max.ms", "9223372036854775807"}});
    BatchBuilder ahead;
    ahead.add(Timestamp{date}, "a", "ahead");
    REQUIRE(produce_one(world.client(), produce_to("t", 0, ahead.finish())).error_code == ErrorCode::none);
    for (int i = 0; i < 20; ++i)
      REQUIRE(produce_one(world.client(), produce_to("t", 0, keyed_batch({{"a", "x"}}))).error_code == ErrorCode::none);
    world.world().run_for(90'000);
    CHECK(read_log(world.client(), "t").size() == 21);
    world.world().run_for(60'000);
    CHECK(shrinks_to(world, "t", 1));
  }
}

TEST_CASE("records without a key are refused where they could never be superseded") {
  KafkaWorld world(eager);
  world.create_topic("t", 1, {{"cleanup.policy", "compact,delete"}, {"segment.ms", "1"}});
  auto& client = world.client();
  for (const bool large : {false, true})
    for (const Compression codec : {Compression::none, Compression::zstd}) {
      CAPTURE(large, static_cast<int>(codec));
      BatchBuilder builder;
      const std::string value(large ? 200'000 : 10, 'x');
      builder.add(Timestamp{kStartMs}, "a", value);
      builder.add(Timestamp{kStartMs}, std::nullopt, value);
      builder.add(Timestamp{kStartMs}, "", value);
      builder.add(Timestamp{kStartMs}, std::nullopt, value);
      const auto refused = produce_one(client, produce_to("t", 0, builder.finish(codec)));
      CHECK(refused.error_code == ErrorCode::invalid_record);
      REQUIRE(refused.record_errors.size() == 2);
      CHECK(refused.record_errors[0].batch_index == 1);
      CHECK(refused.record_errors[1].batch_index == 3);
      CHECK(refused.error_message);
      CHECK(produce_one(client, produce_to("t", 0, keyed_batch({{"a", value}}, {}, codec))).error_code ==
            ErrorCode::none);
    }
  CHECK(list_one(client, "t", -1).offset == 4);
}

TEST_CASE("an idempotent producer of which no record is left is still known, also over restarts") {
  KafkaWorld world(eager);
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.ms", "1"}});
  const auto send = [&](std::int32_t sequence) {
    return produce_one(
        world.client(),
        produce_to("t", 0, keyed_batch({{"a", "idempotent"}}, {ProducerId{5}, ProducerEpoch{0}, sequence})));
  };
  for (int i = 0; i < 10; ++i) REQUIRE(send(i).base_offset == i);
  for (int i = 0; i < 30; ++i)
    REQUIRE(produce_one(world.client(), produce_to("t", 0, keyed_batch({{"a", "other"}}))).error_code ==
            ErrorCode::none);
  REQUIRE(shrinks_to(world, "t", 1));
  for (int restarts = 0; restarts < 3; ++restarts) {
    CAPTURE(restarts);
    CHECK(send(9).base_offset == 9);
    CHECK(send(11).error_code == ErrorCode::out_of_order_sequence_number);
    // Old files go, and checkpoints are all that is known of them.
    world.world().run_for(130'000);
    world.restart();
  }
  CHECK(send(10).base_offset == 40);
}

TEST_CASE("whenever the power fails, each key has the newest value that was acknowledged") {
  const std::uint64_t first = test_seed();
  std::size_t superseded = 0;
  for (std::uint64_t seed = first; seed < first + 12; ++seed) {
    CAPTURE(seed);
    KafkaWorld world(eager, seed);
    world.create_topic("t", 1,
                       {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"min.cleanable.dirty.ratio", "0.1"}});
    std::map<std::string, int> acknowledged;  ///< the newest of each key
    std::map<int, std::string> sent;
    int next = 0;
    for (int life = 0; life < 4; ++life) {
      auto& client = world.client();
      const std::int64_t until_us =
          world.world().now_us() + static_cast<std::int64_t>(500'000 + world.world().random() % 6'000'000);
      while (world.world().now_us() < until_us) {
        std::vector<Record> records;
        for (auto left = 1 + world.world().random() % 20; left > 0; --left) {
          const std::string key = std::to_string(world.world().random() % 50);
          records.push_back({key, std::to_string(next) + std::string(world.world().random() % 300, ' ')});
          sent[next++] = key;
        }
        REQUIRE(produce_one(client, produce_to("t", 0, keyed_batch(records))).error_code == ErrorCode::none);
        for (const Record& record : records) acknowledged[record.key] = std::stoi(*record.value);
        world.world().run_for(static_cast<std::int64_t>(world.world().random() % 100));
      }
      world.restart();
      std::map<std::string, int> found;
      const auto log = read_log(world.client(), "t");
      for (const auto& [offset, record] : log) {
        const int value = std::stoi(*record.value);
        REQUIRE(offset == value);
        REQUIRE(sent[value] == record.key);
        found[record.key] = value;
      }
      REQUIRE(found == acknowledged);
      superseded += static_cast<std::size_t>(next) - log.size();
    }
  }
  CHECK(superseded > 10'000);
}

TEST_CASE("a log with very many small batches is compacted without holding up anybody", "[timed]") {
  KafkaWorld world([](Settings& settings) { settings.storage.retention_check_interval_ms = 1000; });
  // The first run may come while the log still grows, and must not leave too little for a second one.
  world.create_topic(
      "t", 1,
      {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"durability", "os"}, {"min.cleanable.dirty.ratio", "0"}});
  auto& client = world.client();
  std::int32_t last = 0;
  std::int32_t sequence = 0;
  for (int i = 0; i < 30'000; ++i) {
    // A producer's batches stay apart.
    const BatchProducer producer{ProducerId{7}, ProducerEpoch{0}, sequence};
    sequence += 2;
    last = client.send(produce_to("t", 0, keyed_batch({{"k" + std::to_string(i), "v"}, {"a", "v"}}, producer)), 9);
    if (i % 100 == 99) REQUIRE(client.wait(last));
  }
  watch_turns(world.machine());
  REQUIRE(shrinks_to(world, "t", 30'001));
  check_turns(world.machine());
}

}  // namespace braid::test
