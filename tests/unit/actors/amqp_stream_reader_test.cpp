// Braid, Apache-2.0.
//
// Where the consumer of a stream begins when a partition does not say so at once, and what is read for one that
// has ended.
#include "actors/vhosts/stream_reader.hpp"
#include "amqp_world.hpp"
#include "support/seed.hpp"

namespace braid::test {
namespace {

struct StreamWorld : AmqpWorld {
  explicit StreamWorld(Settings with = {}) : AmqpWorld(test_seed(), std::move(with)) {
    NewTopic created;
    created.name = "stream";
    created.partitions = 1;
    REQUIRE(call<TopicsApplied>(own(), services(0).catalog, CreateTopics{{created}}).error == Errc::none);
    topic = services(0).directory.find("stream");
  }
  amqp::StreamReader read_next() {
    return amqp::spawn_stream_reader(services(0), {topic, {amqp::StreamOffset::From::next, 0}, session(heard), 1, 1});
  }
  void lead(bool leads) {
    for (std::size_t i = 0; i < loops; ++i)
      if (ShardLife& life = services(i).shard_life; life.is_here() != leads)
        leads ? life.begin_loading() : life.end_epoch();
  }
  void append_to(std::size_t partition) {
    BatchBuilder batch;
    ByteWriter properties;
    amqp::encode_properties(properties, {});
    const std::string_view body = "next";
    amqp::MessageRecordEncoder encoder;
    REQUIRE(encoder.add(batch, machine.loop(0).wall_clock(),
                        {.exchange = "",
                         .routing_key = "stream",
                         .properties = properties.view(),
                         .expiration = {},
                         .body = std::span(&body, 1)}));
    AppendBatch append;
    append.batch = batch.finish();
    REQUIRE(ask_partition<Appended>(services(0).directory.find("stream")->partitions.at(partition).id, append).error ==
            Errc::none);
  }

  TopicRef topic;
  const std::shared_ptr<AmqpNoted> heard = std::make_shared<AmqpNoted>();
};

}  // namespace

TEST_CASE_METHOD(StreamWorld, "a consumer at next gets what follows its confirmation, though a partition was away") {
  lead(false);
  world.on(machine.loop(0), [this] { machine.loop(0).after(3500, [this] { lead(true); }); });
  const amqp::StreamReader reader = read_next();
  call<amqp::StreamBegun>(own(), reader, amqp::AwaitStream{});
  lead(true);
  append_to(0);
  CHECK(wait([this] { return heard->messages.size() == 1; }));
}

TEST_CASE_METHOD(StreamWorld, "a consumer of a stream reads partitions that are added, from their start") {
  const amqp::StreamReader reader = read_next();
  call<amqp::StreamBegun>(own(), reader, amqp::AwaitStream{});
  tell_from_outside(reader, GrantCredit{QueueId(0), 0, 1, 10, 0});
  MorePartitions more;
  more.name = "stream";
  more.partitions = 3;
  REQUIRE(call<TopicsApplied>(own(), services(0).catalog, CreatePartitions{{more}}).error == Errc::none);
  for (const std::size_t partition : {0u, 1u, 2u}) append_to(partition);
  CHECK(wait([this] { return heard->messages.size() == 3; }));
}

TEST_CASE_METHOD(StreamWorld, "a consumer is cancelled whose stream has gone before it knew where to begin") {
  REQUIRE(call<TopicsApplied>(own(), services(0).catalog, DeleteTopics{{{"stream", {}}}}).error == Errc::none);
  const amqp::StreamReader reader = read_next();
  CHECK(wait([this] { return heard->cancelled.size() == 1; }));
}

TEST_CASE("the disk is not read for one who has asked a partition and has ended") {
  constexpr std::uint64_t kQuestions = 50;
  Settings uncached;
  uncached.storage.tail_cache_bytes = 0;
  StreamWorld it(uncached);
  const PartitionId partition = it.topic->partitions[0].id;
  BatchBuilder batch;
  ByteWriter properties;
  amqp::encode_properties(properties, {});
  const std::string text(100'000, 'x');  // not kept in one piece with what follows
  const std::string_view body = text;
  amqp::MessageRecordEncoder encoder;
  REQUIRE(encoder.add(batch, it.machine.loop(0).wall_clock(),
                      {.exchange = "",
                       .routing_key = "stream",
                       .properties = properties.view(),
                       .expiration = {},
                       .body = std::span(&body, 1)}));
  AppendBatch append;
  append.batch = batch.finish();
  REQUIRE(it.ask_partition<Appended>(partition, append).error == Errc::none);
  const auto disk_reads = [&it] {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < AmqpWorld::loops; ++i)
      for (const Journal* journal : it.services(i).journals) sum += journal->statistics().disk_reads;
    return sum;
  };
  const std::uint64_t before = disk_reads();

  const QueueConsumer leaving = it.session();
  auto* asker = static_cast<AmqpTestSession*>(caf::actor_cast<caf::abstract_actor*>(leaving));
  bool has_left = false;
  it.machine.loop(0).post([&] {
    asker->enter([&] {
      for (std::uint64_t i = 0; i < kQuestions; ++i) {
        it.services(0).partitions.request(asker, partition, ReadBatches{.from = Offset(0)}, [](const BatchesRead&) {});
        for (const std::int64_t timestamp : {kEarliestTimestamp, kMaxTimestamp, std::int64_t{0}}) {
          FindOffset find;
          find.timestamp = timestamp;
          it.services(0).partitions.request(asker, partition, find, [](const OffsetFound&) {});
        }
      }
      asker->quit();
      has_left = true;
    });
  });
  REQUIRE(it.world.run_until([&] { return has_left; }, 60000));

  // This one comes behind them.
  CHECK(it.ask_partition<BatchesRead>(partition, ReadBatches{.from = Offset(0)}).batches.size() == 1);
  CHECK(disk_reads() > before);
  CHECK(disk_reads() - before < kQuestions);
}

}  // namespace braid::test
