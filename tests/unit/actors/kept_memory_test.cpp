// Braid, Apache-2.0.
//
// What clients make the broker keep is counted, and given back when it goes. Past its part of the memory budget the one
// who keeps most gives way, and what nobody can be asked to give up is not taken. Groups: group_memory_test.cpp.
#include "actors/vhosts/stream_reader.hpp"
#include "amqp_world.hpp"
#include "cluster/shards/lane.hpp"
#include "mqtt_world.hpp"
#include "persistence/compaction/batch_rewrite.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/heap.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {

constexpr std::uint64_t kBudget = 16 << 20;

Settings scarce() {
  Settings settings;
  settings.limits.memory_budget_bytes = kBudget;
  return settings;
}

/// As compaction leaves a batch of which every third record stays.
Bytes with_gaps_between_offsets(const Bytes& batch) {
  BatchHeader header = *read_batch_header(batch);
  ByteWriter records;
  for (compaction::RecordSlices each(batch.view().substr(kBatchHeaderBytes)); each.next();)
    compaction::put_record(each.bytes(), each.record().timestamp_delta, 3 * each.record().offset_delta, records);
  header.last_offset_delta *= 3;
  return *compaction::close_batch(header, records.view());
}

}  // namespace

TEST_CASE("bindings that take too much memory are refused, with all else that is new, until some have gone") {
  AmqpWorld world(test_seed(), scarce());
  REQUIRE(world.exchange("orders", "headers") == "ok");
  REQUIRE(world.queue("q") == "ok");
  const auto arguments = [](int i) {
    return AmqpWorld::table([&](amqp::TableWriter& table) {
      table.put("number", std::int64_t{i});
      table.put("text", std::string(100'000, 'x'));
    });
  };
  const auto bind = [&](int i) {
    return AmqpWorld::said(
        world.define<amqp::Defined>(amqp::DefineBinding{"/", false, "orders", "q", "", arguments(i)}).refusal);
  };
  const auto unbind = [&](int i) {
    return AmqpWorld::said(
        world.define<amqp::Defined>(amqp::DropBinding{"/", false, "orders", "q", "", arguments(i)}).refusal);
  };
  const std::uint64_t before = world.services(0).budget.used_bytes();
  int bound = 0;
  while (bind(bound) == "ok") REQUIRE(++bound < 50);
  CHECK(bound > 5);
  CHECK(bind(bound) ==
        "406 PRECONDITION_FAILED - cannot bind queue 'q': definitions have reached their share of "
        "limits.memory_budget_bytes");
  CHECK(world.services(0).budget.used_bytes() < before + kBudget / 4 + 1'000'000);
  CHECK(world.exchange("more", "direct").starts_with("406"));
  CHECK(world.queue("more").starts_with("406"));
  // What is there already is defined again, as clients do when they start.
  CHECK(bind(0) == "ok");
  CHECK(world.queue("q") == "ok");
  for (int i = 0; i < bound; ++i) REQUIRE(unbind(i) == "ok");
  CHECK(world.queue("more") == "ok");
  CHECK(world.services(0).budget.used_bytes() < before + 100'000);
}

TEST_CASE("retained messages that take too much memory are refused until some have gone") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.limits.memory_budget_bytes = kBudget; });
  auto& client = world.client({.client_id = "c"});
  const auto keep = [&](int i, std::size_t size) {
    client.publish_and_wait("t/" + std::to_string(i), std::string(size, 'x'), 1, true);
    return client.acks.back().reason;
  };
  int kept = 0;
  while (keep(kept, 100'000) < 0x80) REQUIRE(++kept < 100);
  CHECK(kept > 30);
  CHECK(client.acks.back().reason == 0x97);
  CHECK(world.node().services(0).budget.used_bytes() < kBudget / 2);
  CHECK(keep(0, 50'000) < 0x80);  // one that takes less than the one before it
  for (int i = 0; i < 5; ++i) keep(i, 0);
  CHECK(keep(kept, 100'000) < 0x80);
}

TEST_CASE("a retained message that is replaced takes no more by its properties than it may by its payload") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.limits.memory_budget_bytes = kBudget; });
  auto& client = world.client({.client_id = "c"});
  for (int i = 0; i < 100; ++i) client.publish_and_wait(std::to_string(i), "x", 1, true);
  mqtt::PropertyWriter properties;
  properties.user("k", std::string(60'000, 'v'));
  mqtt::Publish publish;
  publish.payload = "x";
  publish.qos = mqtt::QoS::at_least_once;
  publish.retain = true;
  publish.properties.block = properties.view();
  for (std::uint16_t i = 0; i < 100; ++i) {
    const std::string name = std::to_string(i);
    publish.topic = name;
    publish.packet_id = PacketId(static_cast<std::uint16_t>(1000 + i));
    client.send(publish);
    REQUIRE(client.wait([&] { return client.acks.size() == 101u + i; }));
  }
  CHECK(client.acks[100].reason < 0x80);
  CHECK(client.acks.back().reason == 0x97);
}

TEST_CASE("the levels of retained messages' names count") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.limits.memory_budget_bytes = kBudget; });
  auto& client = world.client({.client_id = "c"});
  const auto keep = [&](int i, const char* payload) {
    client.publish_and_wait(std::to_string(i) + std::string(127, '/'), payload, 1, true);
    return client.acks.back().reason;
  };
  int kept = 0;
  while (keep(kept, "x") < 0x80) REQUIRE(++kept < 600);  // each takes 7 KB
  CHECK(kept > 200);
  for (int i = 0; i < 5; ++i) keep(i, "");
  CHECK(keep(kept, "x") < 0x80);
}

TEST_CASE("the words of binding keys count") {
  AmqpWorld world(test_seed(), scarce());
  REQUIRE(world.exchange("orders", "topic") == "ok");
  REQUIRE(world.queue("q") == "ok");
  const auto key = [](int i) { return std::to_string(i) + std::string(240, '.'); };
  const std::uint64_t before = world.services(0).budget.used_bytes();
  for (int i = 0; i < 20; ++i) REQUIRE(world.bind("q", "orders", key(i)) == "ok");
  CHECK(world.services(0).budget.used_bytes() > before + 20 * 240 * 32);
  for (int i = 0; i < 20; ++i) REQUIRE(world.unbind("q", "orders", key(i)) == "ok");
  CHECK(world.services(0).budget.used_bytes() < before + 50'000);
}

TEST_CASE("what a stream's consumer has no credit for is counted, given up when memory is short, and read again") {
  const bool short_of_memory = GENERATE(true, false);
  const bool is_compacted = GENERATE(false, true);
  Settings settings;
  settings.limits.memory_budget_bytes = short_of_memory ? 300'000 : kBudget;
  AmqpWorld world(test_seed(), settings);
  NewTopic created;
  created.name = "stream";
  created.partitions = 1;
  REQUIRE(world.call<TopicsApplied>(world.own(), world.services(0).catalog, CreateTopics{{created}}).error ==
          Errc::none);
  const TopicRef topic = world.services(0).directory.find("stream");
  constexpr int count = 20;
  BatchBuilder batch;
  amqp::MessageRecordEncoder encoder;
  ByteWriter properties;
  amqp::encode_properties(properties, {});
  for (int i = 0; i < count; ++i) {
    const std::string text = std::to_string(i) + std::string(10'000, ' ');
    const std::string_view body = text;
    REQUIRE(encoder.add(batch, world.machine.loop(0).wall_clock(),
                        {.exchange = "",
                         .routing_key = "stream",
                         .properties = properties.view(),
                         .expiration = {},
                         .body = std::span(&body, 1)}));
  }
  AppendBatch append;
  append.batch = is_compacted ? with_gaps_between_offsets(batch.finish()) : batch.finish();
  append.trusted = is_compacted;
  REQUIRE(world.ask_partition<Appended>(topic->partitions[0].id, append).error == Errc::none);
  const auto noted = std::make_shared<AmqpNoted>();
  const MemoryBudget& budget = world.services(0).budget;
  const auto reader = amqp::spawn_stream_reader(
      world.services(0), {topic, {amqp::StreamOffset::From::first, 0}, world.session(noted), 1, 1});
  for (int i = 0; i < count; ++i) {
    REQUIRE(world.wait([&] { return noted->messages.size() == static_cast<std::size_t>(i) + 1; }));
    CHECK(std::stoi(noted->messages.back()->body) == i);
    world.world.run_for(10);
    if (short_of_memory)
      CHECK(budget.kept_bytes() < 150'000);
    else
      CHECK(budget.kept_bytes() >= static_cast<std::uint64_t>(count - 1 - i) * 10'000);
    GrantCredit one;
    one.messages = 1;
    tell_from_outside(reader, std::move(one));
  }
}

namespace {

/// Has room for 42 large messages.
struct ScarceMqttWorld : MqttWorld {
  static constexpr std::size_t large_bytes = 100'000;

  explicit ScarceMqttWorld(std::optional<Durability> of_sessions = {})
      : MqttWorld(test_seed(), [=](Settings& settings) {
          if (of_sessions) settings.mqtt_protocol.session_durability = *of_sessions;
          settings.loops = 1;
          settings.limits.memory_budget_bytes = 4u << 20;
          settings.mqtt_protocol.queue_qos0 = true;
        }) {
    create_topic("stored", 1);
    client({.client_id = "first"}).publish_and_wait("stored/x", "the broker serves");
  }
  auto& metrics() { return node().services(0).metrics; }
  const MemoryBudget& budget() { return node().services(0).budget; }
  std::uint64_t bytes_not_kept() { return budget().used_bytes() - budget().kept_bytes(); }
  /// Returns `bytes_not_kept` of that moment.
  std::uint64_t hang_when_quiet() {
    run_for(1000);
    hang_disk(machine(), true);
    return bytes_not_kept();
  }

  /// How many of 60 connections that publish a large message and go are taken while the disk hangs.
  std::uint64_t taken_of_short_connections(const std::string& name, bool retain) {
    run_for(1000);
    hang_disk(machine(), true);
    const std::uint64_t before = metrics().mqtt_published;
    for (int i = 0; i < 60; ++i) {
      auto& one = client({.client_id = "short" + std::to_string(i)});
      one.write(MqttPackets().publish(name, std::string(large_bytes, 'x'), 0, retain).disconnect().finish());
      run_for(100);
    }
    return metrics().mqtt_published - before;
  }
  void check_that_it_recovers() {
    hang_disk(machine(), false);
    run_for(15'000);
    auto& last = client({.client_id = "last"});
    last.publish_and_wait("stored/x", std::string(large_bytes, 'x'));
    CHECK(last.acks.back().reason < 0x80);
  }
};

}  // namespace

TEST_CASE("short connections of MQTT leave no more for the disk than the memory budget") {
  const bool retain = GENERATE(false, true);
  ScarceMqttWorld world;
  CHECK(world.taken_of_short_connections(retain ? "lamp" : "stored/x", retain) < 50);
  world.check_that_it_recovers();
}

TEST_CASE("wills that wait for the disk, or for their session to be stored, count against the memory budget") {
  const std::uint32_t expiry_s = GENERATE(0u, 1000u);
  ScarceMqttWorld world;
  world.run_for(1000);
  hang_disk(world.machine(), true);
  const std::uint64_t before = world.metrics().mqtt_packets_received;
  for (int i = 0; i < 100; ++i) {  // the budget has room for 70
    auto& client = world.client();
    SimConnect options = {.client_id = "c" + std::to_string(i), .expiry_s = expiry_s};
    options.will = SimWill{"stored/will", std::string(60'000, 'x')};
    client.dial(options);
    world.run_for(80);
    client.drop();
  }
  CHECK(world.metrics().mqtt_packets_received - before < 85);
  world.check_that_it_recovers();
}

TEST_CASE("a client that comes again and again while its session waits to be opened leaves nothing behind") {
  ScarceMqttWorld world;
  world.hang_when_quiet();
  const auto dial = [&](const std::string& client_id) {
    const std::uint64_t before = world.metrics().mqtt_packets_received;
    MqttSim& client = world.client();
    client.dial({.client_id = client_id, .expiry_s = 1000});
    REQUIRE(client.wait([&] { return world.metrics().mqtt_packets_received > before; }));
    return &client;
  };
  for (int i = 0; i < 60; ++i) dial("c" + std::to_string(i));  // more than are opened at once
  const std::string client_id(60'000, 'x');
  MqttSim* last = dial(client_id);
  const std::size_t heap_before = heap_bytes_in_use();
  for (int i = 0; i < 200; ++i) {
    MqttSim* const former = std::exchange(last, dial(client_id));
    REQUIRE(former->wait([&] { return former->closed(); }));
    former->drop();
  }
  CHECK(heap_bytes_in_use() < heap_before + 100 * client_id.size());
  hang_disk(world.machine(), false);
  CHECK(last->wait([&] { return last->connack == 0; }));
}

TEST_CASE("QoS 0 messages on their way to stored sessions count against the memory budget") {
  ScarceMqttWorld world;
  auto& away = world.client({.client_id = "away", .expiry_s = 1000});
  REQUIRE(away.subscribe("live/#") == 1);
  away.drop();
  CHECK(world.taken_of_short_connections("live/x", false) < 50);
  world.check_that_it_recovers();
}

TEST_CASE("a client is not read on while long filters of its session wait for the disk") {
  ScarceMqttWorld world;
  auto& client = world.client({.client_id = "fickle", .expiry_s = 1000});
  world.run_for(1000);
  hang_disk(world.machine(), true);
  const std::uint64_t before = world.metrics().mqtt_packets_received;
  MqttPackets packets;
  for (int i = 0; i < 30; ++i) packets.unsubscribe(std::string(60'000, 'x'));
  client.write(packets.finish());
  world.run_for(2000);
  CHECK(world.metrics().mqtt_packets_received - before < 20);
  hang_disk(world.machine(), false);
  CHECK(client.wait([&] { return client.unsubacks == 30; }));
}

TEST_CASE("a retained message that waits for the disk counts with the keeper's copies") {
  ScarceMqttWorld world;
  auto& client = world.client({.client_id = "lamp"});
  const std::uint64_t before = world.hang_when_quiet();
  client.publish("lamp", std::string(world.large_bytes, 'x'), 1, true);
  REQUIRE(client.wait([&] { return world.metrics().mqtt_retained_bytes >= world.large_bytes; }));
  world.run_for(1000);  // the keeper has answered
  // Once as what is retained, three times as what is on its way.
  CHECK(world.bytes_not_kept() > before + world.large_bytes * 7 / 2);
  world.check_that_it_recovers();
}

TEST_CASE("changes of a session that wait for the disk are counted when its connection has gone") {
  ScarceMqttWorld world(Durability::memory);  // the connection does not wait for them
  auto& client = world.client({.client_id = "fickle", .expiry_s = 1000});
  const std::uint64_t before = world.hang_when_quiet();
  const std::uint64_t packets = world.metrics().mqtt_packets_received;
  client.write(MqttPackets().unsubscribe(std::string(60'000, 'x')).finish());
  REQUIRE(client.wait([&] { return world.metrics().mqtt_packets_received > packets; }));
  client.drop();
  REQUIRE(client.wait([&] { return world.metrics().mqtt_away == 1; }));
  world.run_for(1000);
  CHECK(world.bytes_not_kept() > before + 100'000);
  world.check_that_it_recovers();
}

TEST_CASE("a will counts with the copies that it will take, and a client identifier counts too") {
  const bool is_will = GENERATE(true, false);
  ScarceMqttWorld world;
  const std::string text(60'000, 'x');
  SimConnect options = {.client_id = is_will ? "c" : text, .expiry_s = 1000};
  if (is_will) options.will = SimWill{.topic = "will", .payload = text, .delay_s = 500};
  auto& client = world.client(options);
  CHECK(world.budget().kept_bytes() >= 180'000);
  client.drop();
  REQUIRE(client.wait([&] { return world.metrics().mqtt_away == 1; }));
  world.run_for(1000);
  CHECK(world.budget().kept_bytes() > 60'000);
}

TEST_CASE("a will that waited is counted as long as the broker has it") {
  ScarceMqttWorld world;
  SimConnect options = {.client_id = "c", .clean = false, .expiry_s = 1000};
  options.will = SimWill{.topic = "will", .payload = std::string(60'000, 'x'), .delay_s = 20};
  auto& client = world.client(options);
  client.drop();
  REQUIRE(client.wait([&] { return world.metrics().mqtt_away == 1; }));
  SECTION("the next connection might have come to nothing, so it is still there") {
    options.will.reset();
    REQUIRE(client.connect(options).subscribe("a") == 1);
    CHECK(world.budget().kept_bytes() > 60'000);
  }
  SECTION("it is published") {
    REQUIRE(client.wait([&] { return world.metrics().mqtt_wills == 1; }));
    CHECK(client.wait([&] { return world.budget().kept_bytes() < 30'000; }));
  }
}

TEST_CASE("copies of retained messages for stored sessions are counted, and wait while memory is short") {
  ScarceMqttWorld world(Durability::memory);  // a SUBSCRIBE needs no disk
  auto& lamp = world.client({.client_id = "lamp"});
  for (const char* name : {"lamp/1", "lamp/2"})
    lamp.publish_and_wait(name, std::string(world.large_bytes, 'x'), 1, true);
  std::vector<MqttSim*> clients;
  for (int i = 0; i < 40; ++i)  // the budget has room for 20
    clients.push_back(&world.client({.client_id = "c" + std::to_string(i), .expiry_s = 1000}));
  const std::uint64_t before = world.hang_when_quiet();
  for (MqttSim* client : clients) {
    REQUIRE(client->subscribe("lamp/#") == 1);
    world.run_for(100);
    if (client != clients.back()) client->drop();
  }
  CHECK(world.bytes_not_kept() > before + 10 * world.large_bytes);
  CHECK(world.bytes_not_kept() < 50 * world.large_bytes);
  hang_disk(world.machine(), false);
  CHECK(clients.back()->wait_received(2));
}

TEST_CASE("what a follower takes ahead of its disk goes by the memory budget") {
  const bool is_scarce = GENERATE(false, true);
  MqttWorld world(test_seed(), [&](Settings& settings) {
    settings.loops = 1;
    settings.limits.memory_budget_bytes = is_scarce ? 64u << 20 : 1u << 30;
  });
  braid::cluster::Lane* const lane = world.node().services(0).lane;
  REQUIRE(lane);
  bool is_behind = false;
  world.world().on(world.machine().loop(0), [&] {
    lane->write_began(20u << 20);
    is_behind = lane->is_disk_behind();
    lane->write_ended(20u << 20, Errc::none);
  });
  CHECK(is_behind == is_scarce);
}
