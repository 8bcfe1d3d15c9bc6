// Braid, Apache-2.0.
//
// What a publisher is told, and when, while its message cannot be stored or retained.
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"
#include "unit/actors/mqtt_restart_support.hpp"

using namespace braid;
using namespace braid::test;
using mqtt::PacketType;

TEST_CASE("a PUBACK waits for the sessions, however many messages came with it in one batch") {
  const int before = GENERATE(0, 1030, 1100, 1500, 2100, 5000);  // subscribers get them by the thousand
  CAPTURE(before);
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  world.client({.client_id = "live"}).subscribe("x", 0);
  auto& subscriber = world.client(kept("s"));
  subscriber.subscribe("y", 1);
  subscriber.drop();
  auto& publisher = world.client({.client_id = "p"});
  world.run_for(3000);
  MqttPackets packets;
  for (int i = 0; i < before; ++i) packets.publish("x", "", 0);
  world.machine().disk().fail(SimDisk::Operation::write);
  publisher.write(packets.publish("y", "").finish());
  REQUIRE(publisher.wait([&] { return publisher.count(PacketType::puback) == 1; }));
  CHECK(publisher.acks.back().reason == 0x80);
}

TEST_CASE("a publish that fails while the broker stops is not refused, so that its client sends it again") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  auto& subscriber = world.client(kept("s"));
  subscriber.subscribe("y", 1);
  subscriber.drop();
  auto& publisher = world.client({.client_id = "p"});
  world.run_for(3000);
  hang_disk(world.machine(), true);
  world.machine().disk().fail(SimDisk::Operation::write);
  publisher.publish("y", "");
  Services& services = world.node().services(0);
  REQUIRE(publisher.wait([&] { return services.metrics.mqtt_published == 1; }));
  world.world().on(world.machine().loop(0), [&] { services.sessions.end_all(); });
  world.run_for(100);
  hang_disk(world.machine(), false);
  REQUIRE(publisher.wait([&] { return publisher.closed(); }));
  CHECK(publisher.count(PacketType::puback) == 0);
}

TEST_CASE("a message that is too long to be retained hides no failed write from a client of MQTT 3") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_payload_bytes = 4; });
  auto& publisher = world.client({.client_id = "p", .version = 4});
  MqttPackets packets(4);
  SECTION("its own, for a session") {
    world.client(kept("s")).subscribe("x", 1);
  }
  SECTION("that of another retained message") {
    packets.publish("y", "fits", 1, true);
  }
  world.run_for(3000);
  world.machine().disk().fail(SimDisk::Operation::write);
  publisher.write(packets.publish("x", "too long", 1, true).finish());
  world.run_for(3000);
  CHECK(publisher.count(PacketType::puback) == 0);
  CHECK(publisher.closed());
}

TEST_CASE("a refusal at QoS 2 and what is acknowledged behind it come before the end that the client has asked for") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_payload_bytes = 4; });
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  publisher.write(MqttPackets().publish("x", "too long", 2, true).publish("y", "", 1).disconnect().finish());
  REQUIRE(publisher.wait([&] { return publisher.closed(); }));
  CHECK(publisher.acks.size() == 2);
}

TEST_CASE("a delayed message that finds no room among the retained is tried again when its write fails") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_bytes = 1; });
  auto& subscriber = world.client(kept("s"));
  subscriber.subscribe("x", 1);
  subscriber.drop();
  world.client({.client_id = "p"}).publish_and_wait("$delayed/2/x", "late", 1, true);
  world.machine().disk().fail(SimDisk::Operation::write, 1, 1'000'000);
  world.run_for(5000);
  world.machine().disk().heal();
  world.run_for(5000);
  CHECK(subscriber.connect(kept("s")).wait_received(1));
}

TEST_CASE("a delayed message near the limit of its topic is refused at once, or comes") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.topic_defaults.max_message_bytes = 1024; });
  world.create_topic("kept", 1);
  auto& client = world.client({.client_id = "c"});
  client.subscribe("kept/x", 1);
  for (std::size_t bytes = 900; bytes < 1030; bytes += 10) client.publish("$delayed/1/kept/x", std::string(bytes, 'x'));
  world.run_for(4000);
  const auto taken = std::ranges::count(client.acks, 0, [](const auto& ack) { return int{ack.reason}; });
  CHECK(taken > 0);
  CHECK(std::ssize(client.received) == taken);
}

TEST_CASE("a publisher is answered or let go when the topic is deleted while its message is being retained") {
  MqttWorld world(test_seed());
  auto& publisher = world.client();
  for (std::int64_t ms = 0; ms < 60; ++ms) {
    world.create_topic("kept", 1);
    publisher.connect(kept("p"));
    for (int i = 0; i < 20; ++i) {
      if (i == 10 + ms % 10) world.delete_topic("kept");
      publisher.publish("kept/x", "x", 2, true);
      world.run_for(1);
    }
    world.run_for(1000);
    publisher.drop();
  }
}
