// Braid, Apache-2.0.
//
// MQTT sessions that are read from the log, as at a start or by a new data node, on a machine whose clock is wrong.
#include "mqtt_restart_support.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

TEST_CASE("a session does not end early for having been read by a wrong clock") {
  constexpr std::int64_t wrong_ms = 365 * std::int64_t{86'400'000};
  MqttWorld world(test_seed());
  auto& away = world.client(kept("away"));
  REQUIRE(away.subscribe("t", 1) == 1);
  away.drop();
  world.run_for(1000);
  world.client({.client_id = "p"}).publish_and_wait("t", "waits", 1);

  SECTION("one that is behind, and right at the next start") {
    world.machine().jump_clock(-wrong_ms);
    world.restart();
    world.run_for(5000);
    world.machine().jump_clock(wrong_ms);
    world.restart();
  }
  SECTION("one that has just jumped ahead") {
    world.restart();
    world.machine().jump_clock(wrong_ms);
  }
  world.run_for(5000);
  away.connect(kept("away"));
  REQUIRE(away.session_present);
  CHECK(away.wait_received(1));
}
