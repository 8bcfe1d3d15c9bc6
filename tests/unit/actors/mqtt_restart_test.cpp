// Braid, Apache-2.0.
//
// MQTT sessions with an expiry over restarts of the broker: what is there afterwards, what is not, and when it ends.
#include "mqtt_restart_support.hpp"
#include "persistence/journal/shard_log.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"

using namespace braid;
using namespace braid::test;
using mqtt::PacketType;

TEST_CASE("a session is there after a restart, with its subscriptions and what waits, whoever was connected") {
  for (const bool power : {false, true}) {
    INFO("power " << power);
    MqttWorld world(test_seed());
    auto& away = world.client(kept("away"));
    auto& here = world.client(kept("here"));
    auto& clean = world.client({.client_id = "clean"});
    for (auto* client : {&away, &here, &clean}) {
      REQUIRE(client->subscribe("a/+", 1, 0, 7) == 1);
      REQUIRE(client->subscribe("gone", 1) == 1);
      client->unsubscribe("gone");
    }
    away.drop();
    auto& publisher = world.client({.client_id = "p"});
    for (int i = 0; i < 100; ++i) publisher.publish_and_wait("a/x", std::to_string(i), i % 2 + 1);
    REQUIRE(here.wait_received(100));
    world.run_for(100);
    world.restart(power);
    REQUIRE(here.wait([&] { return here.closed(); }));
    // Published before anybody is back.
    publisher.connect({.client_id = "p"});
    publisher.publish_and_wait("a/x", "100");
    publisher.publish_and_wait("gone", "x");
    for (auto* client : {&away, &here}) {
      client->received.clear();
      client->connect(kept(client == &away ? "away" : "here"));
      CHECK(client->session_present);
    }
    REQUIRE(away.wait_received(101));
    REQUIRE(here.wait_received(1));
    world.run_for(1000);
    CHECK(away.payloads() == count_up(0, 101));
    CHECK(here.payloads() == count_up(100, 101));
    CHECK_FALSE(here.received[0].duplicate);
    CHECK(away.received[100].identifiers == std::vector<std::uint32_t>{7});
    clean.connect({.client_id = "clean", .clean = false});
    CHECK_FALSE(clean.session_present);
  }
}

TEST_CASE("what was sent and not acknowledged comes again after a restart under its identifier, and releases too") {
  MqttWorld world(test_seed());
  auto& subscriber = world.client();
  subscriber.acknowledges = false;
  subscriber.connect(kept("s"));
  subscriber.subscribe("t", 2);
  auto& publisher = world.client({.client_id = "p"});
  for (int i = 0; i < 6; ++i) publisher.publish_and_wait("t", std::to_string(i), i % 2 + 1);
  REQUIRE(subscriber.wait_received(6));
  const auto first = subscriber.received;
  subscriber.acknowledge(PacketType::puback, first[2].id);
  subscriber.acknowledge(PacketType::pubrec, first[3].id);
  REQUIRE(subscriber.wait([&] { return subscriber.count(PacketType::pubrel) == 1; }));
  world.run_for(100);
  world.restart(true);
  subscriber.received.clear();
  subscriber.acks.clear();
  subscriber.connect(kept("s"));
  REQUIRE(subscriber.wait_received(4));
  CHECK(subscriber.payloads() == std::vector<std::string>{"0", "1", "4", "5"});
  for (const auto& again : subscriber.received) {
    CHECK(again.duplicate);
    CHECK(again.id == first[static_cast<std::size_t>(std::stoi(again.payload))].id);
  }
  REQUIRE(subscriber.acks.size() == 1);
  CHECK(subscriber.acks[0].type == PacketType::pubrel);
  CHECK(subscriber.acks[0].id == first[3].id);
}

TEST_CASE("what a client was told of its session holds though the power fails at once") {
  for (const std::string filter : {"t", "$share/g/t"}) {
    INFO("filter " << filter);
    MqttWorld world(test_seed());
    auto& publisher = world.client({.client_id = "p"});
    auto& client = world.client();
    const auto begin = [&] {
      client.connect(kept("s"));
      CHECK_FALSE(client.session_present);
      REQUIRE(client.subscribe(filter, 1) == 1);
    };
    const auto fail = [&] {
      world.restart(true);
      publisher.connect({.client_id = "p"});
    };
    // A clean start, with something that waits.
    begin();
    client.drop();
    publisher.publish_and_wait("t", "x");
    client.connect({.client_id = "s"});
    fail();
    // A clean start that takes the identifier from a connection.
    begin();
    world.client({.client_id = "s"});
    fail();
    // The end of the connection is the end of the session.
    begin();
    client.disconnect(mqtt::ReasonCode::normal_disconnection, 0);
    fail();
    // Nobody waited for that end.
    begin();
    client.drop();
    client.connect({.client_id = "s", .clean = false});
    CHECK(client.session_present);
    client.drop();
    client.connect({.client_id = "s", .clean = false});
    CHECK_FALSE(client.session_present);
    fail();
    begin();
  }
}

TEST_CASE("a client that said goodbye has no will though the power fails at once, and the expiry that it asked for") {
  MqttWorld world(test_seed());
  auto options = kept("s", 10);
  options.will = SimWill{"will", "x", 1, true, 5};
  auto& client = world.client(options);
  client.disconnect(mqtt::ReasonCode::normal_disconnection, 100);
  world.restart(true);
  world.run_for(50'000);
  auto& watcher = world.client({.client_id = "w"});
  watcher.subscribe("will");
  client.connect(kept("s"));
  CHECK(client.session_present);
  world.run_for(1000);
  CHECK(watcher.received.empty());
}

TEST_CASE("a session whose time runs out while the broker is down is gone, and one with time left is not") {
  MqttWorld world(test_seed());
  auto& shorter = world.client(kept("short", 10));
  auto& longer = world.client(kept("long", 100));
  auto& connected = world.client(kept("connected", 10));
  for (auto* client : {&shorter, &longer, &connected}) client->subscribe("t", 1);
  shorter.drop();
  longer.drop();
  world.run_for(1000);
  world.restart(false, 20'000);
  world.run_for(1000);
  shorter.connect(kept("short", 10));
  CHECK_FALSE(shorter.session_present);
  longer.connect(kept("long", 100));
  CHECK(longer.session_present);
  // Its client went when the broker did, as far as anybody can say: never early.
  connected.connect(kept("connected", 10));
  CHECK(connected.session_present);
  connected.drop();
  longer.drop();
  world.run_for(12'000);
  world.restart();
  connected.connect(kept("connected", 10));
  CHECK_FALSE(connected.session_present);
}

TEST_CASE("a delayed will comes after a restart when it is due, once, unless its client is back") {
  MqttWorld world(test_seed());
  auto& watcher = world.client(kept("watcher"));
  watcher.subscribe("will/#", 1);
  const auto with_will = [](const std::string& name, std::uint32_t delay_s) {
    auto options = kept(name);
    options.will = SimWill{"will/" + name, name, 1, false, delay_s};
    return options;
  };
  world.client(with_will("past", 5)).drop();
  world.client(with_will("later", 60)).drop();
  auto& back = world.client(with_will("back", 60));
  back.drop();
  world.client(with_will("connected", 30));
  world.run_for(1000);
  world.restart(false, 20'000);
  const auto started_ms = world.now_ms();
  back.connect(kept("back"));
  watcher.received.clear();
  std::map<std::string, std::int64_t> came;
  watcher.on_publish = [&](const SimPublish& will) { came[will.payload] = world.now_ms() - started_ms; };
  watcher.connect(kept("watcher"));
  CHECK(watcher.session_present);
  world.run_for(200'000);
  auto payloads = watcher.payloads();
  std::sort(payloads.begin(), payloads.end());
  REQUIRE(payloads == std::vector<std::string>{"connected", "later", "past"});
  CHECK(came["past"] < 1000);
  CHECK(came["later"] >= 38'000);
  CHECK(came["later"] < 41'000);
  CHECK(came["connected"] >= 29'000);
  world.restart();
  watcher.connect(kept("watcher"));
  world.run_for(100'000);
  CHECK(watcher.received.size() == 3);
}

TEST_CASE("a session's will that its topic refuses is tried again, at the latest when its client is back") {
  const bool comes_back = GENERATE(false, true), restarts = GENERATE(false, true);
  MqttWorld world(test_seed());
  world.create_topic("will", 1);
  auto options = kept("s");
  options.will = SimWill{"will/s", "gone", 1, false, 0};
  auto& client = world.client(options);
  auto& watcher = world.client(kept("watcher"));
  watcher.subscribe("will/#", 1);
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  client.drop();
  world.run_for(20'000);
  REQUIRE(watcher.received.empty());
  world.machine().disk().heal();
  if (comes_back) {
    client.connect(kept("s"));
    world.run_for(1000);
    CHECK(watcher.received.size() == 1);
  }
  if (restarts) {
    world.restart();
    watcher.connect(kept("watcher"));
  }
  world.run_for(100'000);
  CHECK(watcher.received.size() == 1);
}

TEST_CASE("a session's will that finds its journal busy is tried again") {
  const bool is_for_topic = GENERATE(true, false);  // or only for a stored session
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  world.create_topic("bulk", 1);
  if (is_for_topic) world.create_topic("will", 1);
  auto options = kept("s");
  options.will = SimWill{"will/s", "gone", 1, false, 0};
  auto& client = world.client(options);
  auto& watcher = world.client(kept("watcher"));
  watcher.subscribe("will/#", 1);
  world.run_for(5000);
  hang_disk(world.machine(), true);
  auto& services = world.node().services(0);
  services.loop.post([&] {
    const PartitionPlacement& place = services.directory.find("bulk")->partitions.front();
    ShardLog& log = services.log_of(place.shard);
    const Bytes junk = Bytes::copy(std::string(1u << 20, 'x'));
    for (std::size_t bytes = junk.size(); bytes > 0;) {
      const Offset at = log.state(place.id).end;
      if (log.append({place.id, place.shard, junk.slice(0, bytes), at, at}, [](Errc) {}) != Errc::none) bytes /= 2;
    }
  });
  world.run_for(100);
  client.drop();
  world.run_for(1000);
  REQUIRE(watcher.received.empty());
  hang_disk(world.machine(), false);
  world.run_for(100'000);
  CHECK(watcher.received.size() == 1);
}

TEST_CASE("the end of a session is not stored before the will that comes with it") {
  const std::string end = GENERATE("expiry", "clean start", "take-over");
  const auto slow = GENERATE(0u, 1u);
  CAPTURE(end, slow);
  MqttWorld world(test_seed());
  auto& watcher = world.client(kept("watcher"));
  watcher.subscribe("will/#", 1);
  const auto names = count_up(0, 8);  // of both loops
  std::vector<MqttSim*> clients;
  for (const auto& name : names) {
    auto options = kept(name, 20);
    options.will = SimWill{"will/" + name, name, 1, false, 500};
    clients.push_back(&world.client(options));
  }
  watcher.drop();
  if (end != "take-over") std::ranges::for_each(clients, &MqttSim::drop);
  world.run_for(end == "expiry" ? 19'000 : 1000);
  static_cast<SimLoop&>(world.node().services(slow).loop).hang_own_disk();
  if (end != "expiry")
    for (const auto& name : names) world.client().dial({.client_id = name});
  world.run_for(3000);
  world.restart(true);
  world.run_for(30'000);
  watcher.connect(kept("watcher"));
  world.run_for(3000);
  const auto wills = watcher.payloads();
  CHECK(std::set(wills.begin(), wills.end()).size() == names.size());
}

TEST_CASE("what aliases stand for is taken in portions also when it has waited for room") {
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.limits.disk_free_bytes = 8u << 20;
  });
  auto& client = world.client(kept("aliases"));
  auto& services = world.node().services(0);
  world.machine().disk().limit_bytes(world.machine().disk().used_bytes() + (1u << 20));
  REQUIRE(client.wait([&] { return services.disk_space->low(); }));
  const std::string name = "aliased/" + std::string(60'000, 'x');
  mqtt::PropertyWriter alias;
  alias.number(mqtt::PropertyId::topic_alias, 1);
  mqtt::Publish publish;
  publish.properties.block = alias.view();
  publish.topic = name;
  publish.retain = true;  // so it waits, and all behind it
  client.send(publish);
  publish.topic = {};
  publish.retain = false;
  for (int i = 0; i < 99; ++i) client.send(publish);
  world.run_for(5000);
  const auto published = [&]() -> std::uint64_t { return services.metrics.mqtt_published; };
  REQUIRE(published() == 0);
  world.machine().disk().limit_bytes(1u << 30);
  REQUIRE(client.wait([&] { return published() != 0; }));
  CHECK(published() < 50);
  CHECK(client.wait([&] { return published() == 100; }));
}

TEST_CASE("an automatic subscription may be as deep as the setting says") {
  // The filter has 129 levels, and the name no more than the test's client takes.
  std::string deep = "deep";
  for (int i = 1; i < 128; ++i) deep += "/a";
  MqttWorld world(test_seed(), [&](Settings& settings) {
    settings.mqtt_protocol.max_topic_levels = 200;
    settings.mqtt_protocol.auto_subscriptions.emplace_back().filter = deep + "/#";
  });
  auto& watcher = world.client(kept("watcher"));
  watcher.publish(deep, "x", 0);
  CHECK(watcher.wait_received(1));
}

TEST_CASE("a client is not read on while its retained messages wait for the disk") {
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.limits.max_inflight_bytes = 1u << 20;
    settings.mqtt_protocol.max_packet_bytes = 1u << 20;
  });
  auto& client = world.client({.client_id = "lamp"});
  auto& services = world.node().services(0);
  const auto published = [&]() -> std::uint64_t { return services.metrics.mqtt_published; };
  const std::string name = "aliased/" + std::string(60'000, 'x');  // so that they are taken in portions
  mqtt::PropertyWriter alias;
  alias.number(mqtt::PropertyId::topic_alias, 1);
  mqtt::Publish publish;
  publish.properties.block = alias.view();
  publish.topic = name;
  publish.payload = "on";
  publish.retain = true;
  client.send(publish);
  world.run_for(1000);
  REQUIRE(published() == 1);
  hang_disk(world.machine(), true);
  publish.topic = {};
  for (int i = 0; i < 99; ++i) client.send(publish);
  world.run_for(500);
  CHECK(published() < 50);
  hang_disk(world.machine(), false);
  CHECK(client.wait([&] { return published() == 100; }));
}

TEST_CASE("what waited for a member whose session has ended is given on, though the log of sessions is written anew") {
  constexpr int kMessages = 4000;
  MqttWorld world(test_seed());
  auto &first = world.client(kept("first")), &second = world.client(kept("second"));
  first.subscribe("$share/g/x", 1);
  first.drop();
  auto& publisher = world.client({.client_id = "p"});
  for (int i = 0; i < kMessages; ++i)
    i % 500 == 499 ? publisher.publish_and_wait("x", std::to_string(i))
                   : void(publisher.publish("x", std::to_string(i)));
  second.subscribe("$share/g/x", 1);
  second.drop();
  if (GENERATE(false, true)) {  // it has left the subscription before, and only a snapshot says so
    const TinyPortions portions;
    first.acknowledges = false;
    first.connect(kept("first"));
    first.unsubscribe("$share/g/x");
    first.subscribe(std::string(4000, 'e'), 1);
    first.unsubscribe(std::string(4000, 'e'));
    world.run_for(3000);
    world.restart();
  }
  {
    const TinyPortions portions;  // giving them on takes seconds so, and a kilobyte makes a snapshot due
    first.connect(kept("first", 1000, true));
    first.subscribe(std::string(4000, 'f'), 1);
    world.run_for(1300);
    world.restart();
  }
  second.connect(kept("second"));
  world.run_for(20'000);
  const auto payloads = second.payloads();
  CHECK(std::set(payloads.begin(), payloads.end()).size() == kMessages);
}

TEST_CASE("retained messages of a new subscription come although the broker ends in between") {
  MqttWorld world(test_seed());
  auto& publisher = world.client({.client_id = "p"});
  for (int i = 0; i < 300; ++i) publisher.publish("r/" + std::to_string(i), std::to_string(i), 1, true);
  REQUIRE(publisher.wait([&] { return publisher.count(PacketType::puback) == 300; }));
  auto options = kept("s");
  options.receive_maximum = 10;
  auto& subscriber = world.client();
  subscriber.acknowledges = false;
  subscriber.connect(options);
  subscriber.subscribe("r/+", 1);
  REQUIRE(subscriber.wait_received(10));
  world.run_for(1000);
  world.restart();
  publisher.connect({.client_id = "p"});
  publisher.publish_and_wait("r/new", "new", 1, true);
  subscriber.acknowledges = true;
  subscriber.connect(options);
  REQUIRE(subscriber.wait([&] {
    std::set<std::string> seen;
    for (const auto& got : subscriber.received) seen.insert(got.payload);
    return seen.size() == 301;
  }));
  // It came because of the subscription, and is not sent as one of before as well.
  world.run_for(1000);
  const auto payloads = subscriber.payloads();
  CHECK(std::count(payloads.begin(), payloads.end(), "new") == 1);
}

TEST_CASE("sessions that neither publish nor receive write nothing when their clients come and go") {
  MqttWorld world(test_seed());
  const SimConnect options{.client_id = "quiet", .version = 4, .clean = false};
  auto& client = world.client(options);
  client.subscribe("nobody/publishes", 1);
  client.drop();
  world.run_for(5000);
  const auto appended = [&] {
    std::uint64_t appends = 0;
    for (std::size_t i = 0; i < world.node().loops(); ++i)
      for (const Journal* journal : world.node().services(i).journals)
        if (journal) appends += journal->statistics().appends;
    return appends;
  };
  const auto before = appended();
  for (int i = 0; i < 10; ++i) {
    client.connect(options);
    CHECK(client.session_present);
    world.run_for(3000);
    client.drop();
    world.run_for(3000);
  }
  CHECK(appended() == before);
}

TEST_CASE("a PUBACK waits for as much of the disk as mqtt.session_durability says, and that much holds") {
  const Durability durability = GENERATE(Durability::sync, Durability::os, Durability::memory);
  CAPTURE(durability);
  MqttWorld world(test_seed(), [&](Settings& settings) { settings.mqtt_protocol.session_durability = durability; });
  auto& away = world.client(kept("away"));
  away.subscribe("t", 1);
  away.drop();
  auto& publisher = world.client({.client_id = "p"});
  world.run_for(1000);
  const auto syncs = [&] {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < world.node().loops(); ++i)
      sum += world.node().services(i).journals.front()->statistics().syncs;
    return sum;
  };
  const auto before = syncs();
  for (int i = 0; i < 50; ++i) publisher.publish_and_wait("t", std::to_string(i));
  CHECK((syncs() - before >= 50) == (durability == Durability::sync));
  if (durability == Durability::memory) {
    world.run_for(100);
    world.machine().disk().limit_bytes(0);
    publisher.publish_and_wait("t", "acknowledged, and never written");
    CHECK(publisher.acks.back().reason == 0);
    world.run_for(100);
    world.machine().disk().heal();
  }
  world.restart(durability == Durability::sync);
  away.connect(kept("away"));
  REQUIRE(away.wait_received(50));
  world.run_for(1000);
  CHECK(away.payloads() == count_up(0, 50));
}
