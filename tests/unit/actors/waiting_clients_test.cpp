// Braid, Apache-2.0.
//
// Clients that were not listened to while memory was short are served when that is over, though they say no more.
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
  REQUIRE(client.subscribe("down/2") == 1);  // behind it the socket rests
  world.run_for(2000);
  others.set(0);
  CHECK(client.subscribe("down/3") == 1);
  CHECK_FALSE(client.acknowledged(mqtt::PacketType::puback, held));
}

}  // namespace braid::test
