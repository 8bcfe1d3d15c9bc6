// Braid, Apache-2.0.
//
// MQTT sessions whose end the disk refuses, and a broker that ends before it has tried again.
#include "mqtt_restart_support.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {

bool is_let_in(MqttSim& client, const SimConnect& options) {
  client.dial(options);
  REQUIRE(client.wait([&] { return client.connack.has_value() || client.closed(); }));
  return client.connack == 0;
}

/// A write that was under way when the disk was healed may still fail, and those behind it with it.
void insist_on_connecting(MqttSim& client, const SimConnect& options) {
  for (int tries = 0; !is_let_in(client, options); ++tries) REQUIRE(tries < 1000);
}

/// Its client asks for a clean start and is sent away. The disk works again afterwards.
void fail_to_end_session(MqttWorld& world, MqttSim& client, const std::string& client_id) {
  world.run_for(5000);  // its queue is at rest then, and nothing but a log
  world.machine().disk().fail(SimDisk::Operation::write, 1, 1'000'000);
  REQUIRE_FALSE(is_let_in(client, {.client_id = client_id}));
  world.run_for(100);
  world.machine().disk().heal();
}

}  // namespace

TEST_CASE("a session that comes back because the disk has refused its end has what waited for it") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  auto& client = world.client(kept("s"));
  REQUIRE(client.subscribe("x", 1) == 1);
  client.drop();
  world.client({.client_id = "p"}).publish_and_wait("x", "waits");
  fail_to_end_session(world, client, "s");
  insist_on_connecting(world.client(), kept("other"));  // with its record the journal writes what it owes
  world.restart(true);
  client.connect(kept("s"));
  if (client.session_present) CHECK(client.wait_received(1));
}

TEST_CASE("a session that comes back because the disk has refused its end has what was published since") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  auto& client = world.client(kept("s"));
  REQUIRE(client.subscribe("x", 1) == 1);
  client.drop();
  fail_to_end_session(world, client, "s");
  auto& other = world.client();
  insist_on_connecting(other, kept("other"));
  other.publish_and_wait("x", "since");
  world.restart(true);
  client.connect(kept("s"));
  if (client.session_present) CHECK(client.wait_received(1));
}

TEST_CASE("a session that was replaced does not come back, though the disk refuses its end again at the next start") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  auto& client = world.client(kept("s"));
  REQUIRE(client.subscribe("x", 1) == 1);
  client.drop();
  fail_to_end_session(world, client, "s");
  insist_on_connecting(client, kept("s", 1000, true));
  world.machine().disk().limit_bytes(0);
  world.restart();
  world.run_for(500);
  world.machine().disk().heal();
  insist_on_connecting(client, {.client_id = "s"});
  world.restart(true);
  CHECK_FALSE(client.connect(kept("s")).session_present);
}
