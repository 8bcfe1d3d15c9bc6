// Braid, Apache-2.0.
//
// MQTT clients whose CONNECT has no answer yet when the broker stops.
#include "mqtt_restart_support.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"

using namespace braid;
using namespace braid::test;

TEST_CASE("a broker that stops sends away without a word who waits to be let in, and every session is as it was") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  Services& services = world.node().services(0);
  const std::vector<std::string> names{"first", "second", "in line", "clean in line"};
  for (const std::string& name : names) {
    auto& client = world.client(kept(name));
    REQUIRE(client.subscribe("x", 1) == 1);
    client.disconnect();
  }
  REQUIRE(world.world().run_until([&] { return services.metrics.connections == 0; }, 30000));
  world.client({.client_id = "p"}).publish_and_wait("x", "waits");

  const TinyPortions two_at_once;
  hang_disk(world.machine(), true);
  std::vector<MqttSim*> clients;
  for (const std::string& name : names) {
    SimConnect options = kept(name, 2000, name == names.back());
    options.will = SimWill{"x", "never accepted", 1};
    const std::uint64_t packets = services.metrics.mqtt_packets_received;
    clients.emplace_back(&world.client())->dial(options);
    REQUIRE(clients.back()->wait([&] { return services.metrics.mqtt_packets_received > packets; }));
  }
  world.world().on(world.machine().loop(0), [&] { services.sessions.end_all(); });
  REQUIRE(world.world().run_until([&] { return services.metrics.connections == 0; }, 30000));
  // What was begun for the first two has to be taken back.
  hang_disk(world.machine(), false);

  for (MqttSim* client : clients) {
    REQUIRE(client->wait([&] { return client->closed(); }));
    CHECK_FALSE(client->connack.has_value());
  }
  for (const std::string& name : names) {
    auto& client = world.client(kept(name));
    CHECK(client.session_present);
    REQUIRE(client.wait_received(1));
    CHECK(client.payloads().front() == "waits");
  }
  CHECK(services.metrics.mqtt_wills == 0);
}
