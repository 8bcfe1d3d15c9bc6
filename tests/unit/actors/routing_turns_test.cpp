// Braid, Apache-2.0.
//
// However much work a few bytes of a client make, a loop does it in short pieces: no handler takes more than ten
// milliseconds of the processor. Nothing is lost or out of order for it, and the client that sent them waits.
#include "actors/routing/shared_groups.hpp"
#include "model/batch_builder.hpp"
#include "mqtt_world.hpp"
#include "support/seed.hpp"
#include "turns.hpp"

using namespace braid;
using namespace braid::test;

namespace {

struct Room {
  explicit Room(int subscribers, int filters_of_each) : world(test_seed(), allow_many) {
    for (int i = 0; i < subscribers; ++i) {
      auto& one = world.client({.client_id = "s" + std::to_string(i), .version = 4});
      MqttPackets out(4);
      std::size_t written = 0;
      // Every mixture of names and '+': all of them match.
      for (int mask = 0; mask < filters_of_each; ++mask, ++written) {
        std::string filter = "t";
        for (int level = 0; filters_of_each >> level > 1; ++level) filter += mask >> level & 1 ? "/+" : "/a";
        out.subscribe(filter, 0);
        topic = "t";
        for (int level = 0; filters_of_each >> level > 1; ++level) topic += "/a";
      }
      one.write(out.finish());
      REQUIRE(one.wait([&] { return one.subacks.size() == written; }, 600'000));
      all.push_back(&one);
    }
    watch_turns(world.machine());
  }
  void check() { check_turns(world.machine()); }
  static void allow_many(Settings& settings) {
    settings.loops = 1;
    settings.mqtt_protocol.max_subscriptions = 65536;
    settings.limits.max_send_buffer_bytes = 64 << 20;
  }

  MqttWorld world;
  std::vector<MqttSim*> all;
  std::string topic;
};

constexpr std::string_view kCrowdedFilter = "$share/g/t";
constexpr std::uint64_t kFirstAbsent = 1ull << 40;

/// As a start does it, but without the sessions, which would take a test too long.
void add_absent_members(MqttWorld& world, std::uint64_t from, std::uint64_t to) {
  auto& services = world.node().services(0);
  while (from < to) {
    const auto some = std::make_shared<std::vector<braid::Subscribe>>();
    for (; from < to && some->size() < 500; ++from)
      some->push_back({kFirstAbsent + from, 0, false, {}, {{Bytes::copy(kCrowdedFilter), {.qos = 1}}}, false});
    const std::uint64_t expected = services.metrics.mqtt_subscriptions + some->size();
    tell_from_outside(services.routers[0], RestoreSubscriptions{some});
    REQUIRE(world.world().run_until([&] { return services.metrics.mqtt_subscriptions == expected; }, 600'000));
  }
}

}  // namespace

TEST_CASE("publishes to 65,536 filters of one client hold up nobody", "[timed]") {
  Room room(1, 65536);
  auto& publisher = room.world.client({.client_id = "p"});
  auto& canary = room.world.client({.client_id = "canary"});
  REQUIRE(canary.subscribe("canary") == 1);
  room.check();
  MqttPackets out;
  constexpr std::size_t messages = 20;
  for (std::size_t i = 0; i < messages; ++i) out.publish(room.topic, std::to_string(i), 0);
  publisher.write(out.finish());
  for (int i = 0; i < 10; ++i) canary.publish_and_wait("canary", "x");
  REQUIRE(room.all[0]->wait_received(messages, 600'000));
  room.check();
  std::vector<std::string> expected;
  for (std::size_t i = 0; i < messages; ++i) expected.push_back(std::to_string(i));
  CHECK(room.all[0]->payloads() == expected);
  REQUIRE(canary.wait_received(10));
}

TEST_CASE("one read for a thousand subscribers holds up nobody, and its publisher is not read on meanwhile",
          "[timed]") {
  Room room(1000, 1);
  auto& publisher = room.world.client({.client_id = "p"});
  room.check();
  constexpr std::size_t messages = 600;
  for (int write = 0; write < 2; ++write) {
    MqttPackets out;
    for (std::size_t i = 0; i < messages / 2; ++i) out.publish("t", std::to_string(i), 0);
    publisher.write(out.finish());
  }
  REQUIRE(publisher.wait(
      [&] {
        return std::all_of(room.all.begin(), room.all.end(),
                           [&](const MqttSim* one) { return one->received.size() == messages; });
      },
      600'000));
  room.check();
  for (const auto* one : room.all) {
    std::size_t next = 0;
    for (const auto& payload : one->payloads()) REQUIRE(payload == std::to_string(next++ % (messages / 2)));
  }
}

TEST_CASE("a batch that inflates to much holds up nobody, and one that inflates to too much is left out", "[timed]") {
  for (const Compression codec : {Compression::gzip, Compression::lz4, Compression::zstd}) {
    CAPTURE(to_string(codec));
    MqttWorld world(test_seed(), [](Settings& settings) {
      settings.limits.max_send_buffer_bytes = 64 << 20;
      settings.topic_defaults.max_message_bytes = 1 << 20;
    });
    world.create_topic("t", 1);
    auto& client = world.client({.client_id = "c"});
    REQUIRE(client.subscribe("t/#", 0) == 0);
    watch_turns(world.machine());
    // Of a thousand bytes each: the bound is at sixteen times max.message.bytes.
    constexpr int large = 12'000, too_large = 20'000;
    for (const int records : {1, large, too_large, 1}) {
      BatchBuilder batch;
      for (int i = 0; i < records; ++i)
        REQUIRE(batch.add(world.machine().loop().wall_clock(), "t/x", std::string(1000, 'x') + std::to_string(i)));
      Bytes compressed = batch.finish(codec);
      REQUIRE(compressed.size() < 1'000'000);
      REQUIRE(world.produce("t", std::move(compressed)) == Errc::none);
    }
    REQUIRE(client.wait_received(large + 2));
    world.run_for(100);
    CHECK(client.received.size() == large + 2);
    check_turns(world.machine());
  }
}

TEST_CASE("very many members join one shared subscription, and leave it, without holding up anybody", "[timed]") {
  constexpr std::uint64_t members = 100'000, at_once = 500;
  MqttWorld world(test_seed(), Room::allow_many);
  add_absent_members(world, 0, members - at_once);
  watch_turns(world.machine());
  add_absent_members(world, members - at_once, members);
  check_turns(world.machine());
  auto& services = world.node().services(0);
  for (std::uint64_t gone = 0; gone < members;) {
    for (std::uint64_t i = 0; i < at_once; ++i, ++gone)
      tell_from_outside(services.routers[0], ForgetSession{kFirstAbsent + gone, {Bytes::copy(kCrowdedFilter)}});
    REQUIRE(world.world().run_until([&] { return services.metrics.mqtt_subscriptions == members - gone; }, 600'000));
  }
  check_turns(world.machine());
}

TEST_CASE("who has the turn in a shared subscription keeps it when others leave") {
  routing::SharedGroups groups;
  constexpr std::uint32_t members = 100;
  std::uint32_t group = 0;
  for (std::uint32_t i = 0; i < members; ++i) group = groups.join(kCrowdedFilter, {i, 1, false, false, 0}).group;
  const auto ready = [](const routing::Posting&) { return routing::Standing::ready; };
  const std::uint32_t kept = GENERATE(0u, 50u, 99u);
  REQUIRE(groups.choose(group, ready, {.from = kept, .stays = true})->subscriber() == kept);
  for (std::uint32_t i = 0; i < members; ++i) {
    if (i != kept) REQUIRE(groups.leave(kCrowdedFilter, i).existed);
    REQUIRE(groups.choose(group, ready, {.stays = true})->subscriber() == kept);
  }
  CHECK(groups.leave(kCrowdedFilter, kept).last);
}

TEST_CASE("very many shared subscriptions, and a message for all of them, hold up nobody", "[timed]") {
  constexpr std::size_t clients = 200, groups_of_each = 500;
  MqttWorld world(test_seed(), Room::allow_many);
  watch_turns(world.machine());
  std::vector<MqttSim*> all;
  for (std::size_t i = 0; i < clients; ++i) {
    MqttSim& one = *all.emplace_back(&world.client({.client_id = "s" + std::to_string(i)}));
    MqttPackets out;
    for (std::size_t group = 0; group < groups_of_each; ++group)
      out.subscribe("$share/" + std::to_string(i * groups_of_each + group) + "/t", 0);
    one.write(out.finish());
    REQUIRE(one.wait([&] { return one.subacks.size() == groups_of_each; }, 600'000));
  }
  auto& publisher = world.client({.client_id = "p"});
  check_turns(world.machine());
  publisher.publish_and_wait("t", "x");
  for (auto* one : all) REQUIRE(one->wait_received(groups_of_each, 600'000));
  check_turns(world.machine());
  world.run_for(1000);
  for (const auto* one : all) REQUIRE(one->received.size() == groups_of_each);
}

TEST_CASE("a message for very many shared subscriptions of one session holds up nobody", "[timed]") {
  const std::uint32_t expiry_s = GENERATE(0, 600);
  CAPTURE(expiry_s);
  // As many as it may have; with an expiry, as its window holds.
  const std::size_t groups = expiry_s == 0 ? 100'000 : 60'000, at_once = 500;
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.mqtt_protocol.queue_memory_bytes = 64 << 20;
    settings.limits.max_send_buffer_bytes = 64 << 20;
  });
  auto& client = world.client({.client_id = "s", .clean = false, .expiry_s = expiry_s, .receive_maximum = 65535});
  client.acknowledges = false;
  for (std::size_t subscribed = 0; subscribed < groups;) {
    MqttPackets out;
    for (std::size_t i = 0; i < at_once; ++i) out.subscribe("$share/" + std::to_string(subscribed++) + "/t", 1);
    client.write(out.finish());
    REQUIRE(client.wait([&] { return client.subacks.size() == subscribed; }, 600'000));
  }
  auto& publisher = world.client({.client_id = "p"});
  watch_turns(world.machine());
  MqttPackets out;
  out.publish("t", "x", expiry_s == 0 ? 0 : 1);  // written at once, or stored
  publisher.write(out.finish());
  REQUIRE(client.wait_received(groups, 600'000));
  check_turns(world.machine());
  world.run_for(1000);
  CHECK(client.received.size() == groups);
}

TEST_CASE("what a member leaves finds another among thousands that are away, in order and without holding up anybody",
          "[timed]") {
  constexpr std::size_t messages = 1000;
  MqttWorld world(test_seed(), Room::allow_many);
  auto& lazy = world.client(lasting("lazy"));
  lazy.acknowledges = false;
  REQUIRE(lazy.subscribe(std::string(kCrowdedFilter), 1) == 1);
  MqttPackets out;
  for (std::size_t i = 0; i < messages; ++i) out.publish("t", std::to_string(i));
  world.client({.client_id = "p"}).write(out.finish());
  REQUIRE(lazy.wait_received(messages, 600'000));
  add_absent_members(world, 0, 10'000);
  auto& keen = world.client({.client_id = "keen"});
  REQUIRE(keen.subscribe(std::string(kCrowdedFilter), 1) == 1);
  watch_turns(world.machine());
  lazy.drop();
  REQUIRE(keen.wait_received(messages, 600'000));
  check_turns(world.machine());
  CHECK(keen.payloads() == lazy.payloads());
}
