// Braid, Apache-2.0.
//
// When the will of an MQTT client comes: with a delay, at the end of its session, behind a take-over.
#include "mqtt_world.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {
struct WillWatch {
  explicit WillWatch(MqttWorld& in) : world(in), watcher(in.client({.client_id = "watcher"})) {
    watcher.subscribe("will/#", 1);
    watcher.on_publish = [this](const SimPublish&) { at_ms = world.now_ms(); };
  }
  /// Milliseconds from `since_ms` until a will came; nothing when none came within the time.
  std::optional<std::int64_t> comes(std::int64_t since_ms, std::int64_t within_ms) {
    const auto before = watcher.received.size();
    if (!watcher.wait_received(before + 1, within_ms)) return std::nullopt;
    return at_ms - since_ms;
  }
  MqttWorld& world;
  MqttSim& watcher;
  std::int64_t at_ms = 0;
};
}  // namespace

TEST_CASE("a delayed will comes on time, at the end of its delay or of its session, never early") {
  MqttWorld world(test_seed());
  WillWatch watch(world);
  auto options = lasting("c", true, 100);
  options.will = SimWill{"will/c", "gone", 1, false, 7};
  auto& client = world.client(options);
  // The network takes up to 4 ms each way here.
  client.drop();
  auto waited = watch.comes(world.now_ms(), 60'000);
  REQUIRE(waited);
  CHECK(*waited >= 7000);
  CHECK(*waited <= 7020);

  options.expiry_s = 3;
  client.connect(options);
  client.drop();
  waited = watch.comes(world.now_ms(), 60'000);
  REQUIRE(waited);
  CHECK(*waited >= 3000);
  CHECK(*waited <= 3020);

  // Without a session of its own it does not wait at all.
  options.expiry_s = 0;
  client.connect(options);
  client.drop();
  waited = watch.comes(world.now_ms(), 60'000);
  REQUIRE(waited);
  CHECK(*waited <= 30);
}

TEST_CASE("a delayed will is cancelled when the session is resumed in time, and dropped by a normal DISCONNECT") {
  MqttWorld world(test_seed());
  WillWatch watch(world);
  auto options = lasting("c", false, 100);
  options.will = SimWill{"will/c", "gone", 1, false, 7};
  auto& client = world.client(options);
  client.drop();
  world.run_for(6000);
  client.connect(lasting("c", false, 100));
  CHECK_FALSE(watch.comes(world.now_ms(), 200'000));
  client.drop();
  client.connect(options);
  client.disconnect();
  CHECK_FALSE(watch.comes(world.now_ms(), 200'000));
  client.connect(options);
  const auto since = world.now_ms();
  client.disconnect(mqtt::ReasonCode::disconnect_with_will);
  const auto waited = watch.comes(since, 60'000);
  REQUIRE(waited);
  CHECK(*waited >= 7000);
}

TEST_CASE("a take-over publishes the will unless the session goes on and the will has a delay") {
  struct Case {
    std::uint32_t delay_s, expiry_s;
    bool clean, comes;
  };
  for (const auto& one :
       {Case{0, 100, false, true}, Case{7, 0, false, true}, Case{7, 100, true, true}, Case{7, 100, false, false}}) {
    MqttWorld world(test_seed());
    WillWatch watch(world);
    auto options = lasting("c", false, one.expiry_s);
    options.will = SimWill{"will/c", "gone", 1, false, one.delay_s};
    world.client(options);
    const auto since = world.now_ms();
    world.client(lasting("c", one.clean, 100));
    // It may have come before the second connection had its CONNACK.
    std::optional<std::int64_t> waited;
    if (watch.watcher.wait_received(1, 50'000)) waited = watch.at_ms - since;
    INFO("delay " << one.delay_s << " expiry " << one.expiry_s << " clean " << one.clean);
    CHECK(waited.has_value() == one.comes);
    if (waited) CHECK(*waited <= 60);
  }
}

TEST_CASE("a delayed will comes when the connection that took its place is refused") {
  MqttWorld world(test_seed());
  WillWatch watch(world);
  auto options = lasting("c", false, 100);
  options.will = SimWill{"will/c", "gone", 1, false, 30};
  auto& first = world.client(options);
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  const auto since = world.now_ms();
  auto& second = world.client();
  second.dial(lasting("c", false, 100));
  REQUIRE(second.wait([&] { return first.closed() && second.closed(); }));
  REQUIRE(second.connack == 0x88);
  world.machine().disk().heal();
  const auto waited = watch.comes(since, 60'000);
  REQUIRE(waited);
  CHECK(*waited >= 30'000);
}

TEST_CASE("an MQTT 3.1.1 will comes at once, and not after any DISCONNECT") {
  MqttWorld world(test_seed());
  WillWatch watch(world);
  SimConnect options{.client_id = "old", .version = 4, .clean = false};
  options.will = SimWill{"will/old", "gone", 1, false, 0};
  auto& client = world.client(options);
  client.drop();
  const auto waited = watch.comes(world.now_ms(), 60'000);
  REQUIRE(waited);
  CHECK(*waited <= 30);
  client.connect(options);
  client.disconnect();
  CHECK_FALSE(watch.comes(world.now_ms(), 60'000));
}
