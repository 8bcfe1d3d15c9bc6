// Braid, Apache-2.0.
//
// While a committed transaction is being passed on to MQTT's subscribers.
#include "runtime/simulation/sim_faults.hpp"
#include "support/tiny_portions.hpp"
#include "unit/actors/mqtt_sim.hpp"
#include "unit/actors/transactions/producer.hpp"

namespace braid::test {

TEST_CASE("a session gets a transaction that is being passed on when the broker ends: once, if that is in order") {
  const bool is_in_order = GENERATE(true, false);
  KafkaWorld world;
  world.create_topic("t", 3);
  MqttSim device(world.world(), world.world().add_node("device", 1).loop());
  REQUIRE(device.connect(lasting("device")).subscribe("t/#", 2) == 2);
  device.disconnect();
  MqttSim watcher(world.world(), world.world().add_node("watcher", 1).loop());
  REQUIRE(watcher.connect({.client_id = "watcher"}).subscribe("t/#", 0) == 0);
  TransactionalClient producer(world, "id", true);
  std::vector<std::string> written;
  for (std::int32_t i = 0; i < 60; ++i) {
    const auto request = producer.produce_request("t", i % 3, "t/key", written.emplace_back(std::to_string(i)));
    REQUIRE(produce_one(*producer.client, request, producer.produce_version()).error_code == ErrorCode::none);
    producer.produced("t", i % 3);
  }
  {
    // The stop finds partitions that have passed on a part, and one that has not begun.
    const TinyPortions two_partitions_at_once;
    producer.client->send(producer.end_request(Marker::commit), producer.end_version());
    REQUIRE(watcher.wait_received(1));
    REQUIRE(watcher.received.size() < written.size() / 3);
    producer.client->close();
    if (is_in_order) REQUIRE(world.stop());
  }
  world.restart();
  REQUIRE(device.connect(lasting("device")).wait_received(written.size()));
  world.world().run_for(1000);
  CHECK_THAT(device.payloads(), Catch::Contains(written));
  CHECK((!is_in_order || device.received.size() == written.size()));
}

TEST_CASE("a commit is answered after two seconds though its subscribers are not done") {
  KafkaWorld world;
  world.create_topic("t", 1);
  MqttSim watcher(world.world(), world.world().add_node("watcher", 1).loop());
  REQUIRE(watcher.connect({.client_id = "watcher"}).subscribe("t/#", 0) == 0);
  MqttSim device(world.world(), world.world().add_node("device", 1).loop());
  REQUIRE(device.connect(lasting("device")).subscribe("t/#", 1) == 1);
  TransactionalClient producer(world, "id", true);
  for (int i = 0; i < 60; ++i) {
    produce_one(*producer.client, producer.produce_request("t", 0, "t/key", "v"), producer.produce_version());
    producer.produced("t", 0);
  }
  const TinyPortions a_batch_at_a_time;
  const auto asked = producer.client->send(producer.end_request(Marker::commit), producer.end_version());
  REQUIRE(watcher.wait_received(1));
  hang_disk(world.machine(), true);
  CHECK_FALSE(producer.client->wait(asked, 1800));
  REQUIRE(producer.client->wait(asked, 400));
  CHECK(producer.client->read<EndTxnResponse>(asked, producer.end_version()).error_code == ErrorCode::none);
  hang_disk(world.machine(), false);
  CHECK(device.wait_received(60));
}

}  // namespace braid::test
