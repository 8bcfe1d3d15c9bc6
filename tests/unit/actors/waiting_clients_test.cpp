// Braid, Apache-2.0.
//
// Clients that were not listened to while memory was short are served when that is over, though they say no more.
#include <deque>

#include "actors/node/node.hpp"
#include "mqtt_world.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

TEST_CASE("a Kafka request that comes when others have just used up the memory is begun without another behind it") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const std::int32_t fetch = client.send(fetch_from("t", {{0, 0}}, 10'000), 11);
  world.world().run_for(2000);
  MemoryBudget& budget = world.node().services(0).budget;
  BudgetShare others(budget);
  others.set(budget.limit_bytes() + 1);
  const std::int32_t behind = client.send(kafka::ApiVersionsRequest{}, 0);
  world.world().run_for(2000);
  others.set(0);
  REQUIRE(client.wait(fetch));
  CHECK(client.wait(behind));
}

TEST_CASE("a fetch that waits for the disk lets go of its records when memory is short, and the next one gets them") {
  KafkaWorld world([](Settings& settings) {
    settings.limits.memory_budget_bytes = 16u << 20;
    settings.storage.tail_cache_bytes = 64u << 10;
  });
  constexpr std::int32_t partitions = 8;
  world.create_topic("t", partitions);
  auto& client = world.client();
  std::vector<std::pair<std::int32_t, std::int64_t>> all;
  for (std::int32_t i = 0; i < partitions; ++i) {
    client.call<kafka::ProduceResponse>(produce_to("t", i, make_batch({std::string(200'000, 'x')})), 7);
    all.emplace_back(i, 0);
  }
  // Each partition may bring all that there is room for, so they are read one after the other.
  kafka::FetchRequest request = fetch_from("t", all);
  for (auto& each : request.topics[0].partitions) each.partition_max_bytes = request.max_bytes;
  const auto with_records = [](const kafka::FetchResponse& response) {
    int count = 0;
    for (const auto& each : response.responses.at(0).partitions) {
      CHECK(each.error_code == kafka::ErrorCode::none);
      count += static_cast<int>(values_of(each).size());
    }
    return count;
  };
  world.world().run_for(1000);
  MemoryBudget& budget = world.node().services(0).budget;
  const std::uint64_t kept = budget.kept_bytes();
  const std::int32_t id = client.send(request, 11);
  REQUIRE(world.world().run_until([&] { return budget.kept_bytes() > kept + 150'000; }, 10'000));
  {
    std::deque<KeptMemory> others;  // each too small to be asked
    for (int i = 0; i < 2200; ++i) others.emplace_back(budget).set(world.machine().loop(0), 4000, [] {});
    const std::uint64_t too_much = budget.kept_bytes();
    REQUIRE(world.world().run_until([&] { return budget.kept_bytes() < too_much - 150'000; }, 10'000));
  }
  REQUIRE(client.wait(id));
  CHECK(with_records(client.read<kafka::FetchResponse>(id, 11)) == 1);
  CHECK(with_records(client.call<kafka::FetchResponse>(request, 11)) == partitions);
}

TEST_CASE("an MQTT client whose publish waits for the disk is listened to again when there is memory") {
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.limits.disk_free_bytes = 8u << 20;
  });
  auto& client = world.client({.client_id = "device"});
  auto& services = world.node().services(0);
  world.machine().disk().limit_bytes(world.machine().disk().used_bytes() + (1u << 20));
  REQUIRE(client.wait([&] { return services.disk_space->low(); }));
  const auto held = client.publish("up", "x");
  REQUIRE(client.subscribe("down/1") == 1);
  world.run_for(2000);
  BudgetShare others(services.budget);
  others.set(services.budget.limit_bytes() + 1);
  client.publish("up", "y");  // behind it the socket rests, at the latest
  world.run_for(2000);
  others.set(0);
  CHECK(client.subscribe("down/2") == 1);
  CHECK_FALSE(client.acknowledged(mqtt::PacketType::puback, held));
}

}  // namespace braid::test
