// Braid, Apache-2.0.
//
// A partition may remember very many idempotent producers. Who walks through them all holds up nobody.
#include "actors/node/node.hpp"
#include "persistence/journal/shard_log.hpp"
#include "unit/actors/kafka_log.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

using namespace kafka;

namespace {

/// Of topic "t", each as if it had written offset 0. They do not come in the order of their ids.
void remember_producers(KafkaWorld& world, std::int64_t count) {
  const PartitionPlacement partition = world.node().services(0).directory.find("t")->partitions.at(0);
  Services& home = world.node().services(world.node().services(0).loop_of(partition.shard));
  ProducerStates& producers = home.log_of(partition.shard).producers(partition.id);
  for (std::int64_t i = 0; i < count; ++i)
    producers.appended(ProducerId(i * 7919 % count), ProducerEpoch(0), {0, 0, Offset(0), Offset(0), Timestamp(1)},
                       home.expiry_clock.now());
}

}  // namespace

TEST_CASE("very many producers are described without holding up anybody", "[timed]") {
  constexpr std::int64_t count = 100'000;
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 1u << 30; });
  world.create_topic("t");
  auto& client = world.client();
  produce_one(client, produce_to("t", 0, make_batch({"first"})));
  remember_producers(world, count);
  DescribeProducersRequest request;
  request.topics.push_back({Text("t"), {0}});
  watch_turns(world.machine());
  const std::int32_t id = client.send(request, 0);
  REQUIRE(client.wait(id));
  check_turns(world.machine());
  const auto response = client.read<DescribeProducersResponse>(id, 0);
  const auto& producers = response.topics.at(0).partitions.at(0).active_producers;
  REQUIRE(std::ssize(producers) == count);
  std::int64_t next = 0;
  CHECK(std::ranges::all_of(producers, [&](const auto& each) { return each.producer_id == next++; }));
}

TEST_CASE("a compaction among very many producers holds up nobody, and leaves the last one its sequence", "[timed]") {
  constexpr std::int64_t count = 100'000;
  KafkaWorld world([](Settings& settings) {
    settings.limits.memory_budget_bytes = 1u << 30;
    settings.kafka_protocol.max_producers_per_partition = 2 * count;
    settings.storage.retention_check_interval_ms = 1000;
  });
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"max.compaction.lag.ms", "5000"}});
  auto& client = world.client();
  for (const BatchProducer& producer :
       {BatchProducer{}, BatchProducer{ProducerId(count), ProducerEpoch(0), 0, false}, BatchProducer{}}) {
    BatchBuilder builder;
    builder.add(Timestamp{1'700'000'000'000}, "key", "value");
    REQUIRE(produce_one(client, produce_to("t", 0, builder.finish(Compression::none, producer))).error_code ==
            ErrorCode::none);
  }
  remember_producers(world, count);
  watch_turns(world.machine());
  world.world().run_for(30'000);
  check_turns(world.machine());
  const BatchHeader left = first_batch(fetch_one(client, fetch_from("t", {{0, 1}})));
  CHECK(left.producer_id == ProducerId(count));
  CHECK(left.record_count == 0);
}

}  // namespace braid::test
