// Braid, Apache-2.0.
//
// MQTT sessions over a start that takes long, because the disk hangs or fails while they are read.
#include "mqtt_restart_support.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {
/// A session whose log takes many reads. Returns the names that it is subscribed to.
std::vector<std::string> leave_long_session(MqttWorld& world) {
  auto& client = world.client(kept("long"));
  std::vector<std::string> names;
  for (int i = 0; i < 100; ++i) {
    names.push_back("long/" + std::to_string(i) + std::string(10'000, 'x'));
    REQUIRE(client.subscribe(names.back(), 1) == 1);
  }
  client.drop();
  return names;
}
}  // namespace

TEST_CASE("the expiry and the will delay of a client that was connected do not run while a start keeps it out") {
  MqttWorld world(test_seed());
  leave_long_session(world);
  auto options = kept("brief", 10);
  options.will = SimWill{"will", "gone", 1, true, 5};
  auto& client = world.client(options);
  world.restart();
  const auto& services = world.node().services(0);
  REQUIRE(world.world().run_until([&] { return services.lasting_sessions->all != 0; }, 10'000));
  hang_disk(world.machine(), true);
  world.world().run_until([&] { return services.shard_life.has_loaded(); }, 20'000);
  hang_disk(world.machine(), false);
  auto& watcher = world.client({.client_id = "w"});
  watcher.subscribe("will");
  world.run_for(1000);
  client.connect(kept("brief", 10));
  CHECK(client.session_present);
  CHECK(watcher.received.empty());
}

TEST_CASE("the expiry of a client that was connected begins with the first start, not with each") {
  MqttWorld world(test_seed());
  auto& client = world.client(kept("brief", 10));
  for (int start = 0; start < 2; ++start) {
    world.restart();
    world.run_for(7000);
  }
  client.connect(kept("brief", 10));
  CHECK_FALSE(client.session_present);
}

TEST_CASE("a start waits for a disk that cannot read the sessions, and gives nothing of them up") {
  MqttWorld world(test_seed());
  const auto names = leave_long_session(world);
  world.restart();
  world.machine().disk().fail_by_chance(SimDisk::Operation::read, 1'000'000);
  world.run_for(60'000);
  world.machine().disk().heal();
  auto& client = world.client(kept("long"));
  REQUIRE(client.session_present);
  auto& publisher = world.client({.client_id = "p"});
  for (const std::string& name : names) publisher.publish_and_wait(name, "x");
  CHECK(client.wait_received(names.size()));
}
