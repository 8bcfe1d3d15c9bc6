// Braid, Apache-2.0.
//
// Where the consumer of a stream begins when a partition does not say so at once.
#include "actors/vhosts/stream_reader.hpp"
#include "amqp_world.hpp"
#include "support/seed.hpp"

namespace braid::test {
namespace {

struct StreamWorld : AmqpWorld {
  StreamWorld() : AmqpWorld(test_seed()) {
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
    for (std::size_t i = 0; i < loops; ++i) services(i).has_residents = leads;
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
  REQUIRE(ask_partition<Appended>(topic->partitions[0].id, append).error == Errc::none);
  CHECK(wait([this] { return heard->messages.size() == 1; }));
}

TEST_CASE_METHOD(StreamWorld, "a consumer is cancelled whose stream has gone before it knew where to begin") {
  REQUIRE(call<TopicsApplied>(own(), services(0).catalog, DeleteTopics{{{"stream", {}}}}).error == Errc::none);
  const amqp::StreamReader reader = read_next();
  CHECK(wait([this] { return heard->cancelled.size() == 1; }));
}

}  // namespace braid::test
