// Braid, Apache-2.0.
//
// A QoS 2 publish comes once to each session, wherever a write fails or the broker ends.
#include "mqtt_restart_support.hpp"
#include "persistence/journal/shard_log.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_loop.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;
using mqtt::PacketType;

TEST_CASE("a QoS 2 publish that is sent again after a restart comes once, whatever was done with it before") {
  const auto first = test_seed();
  for (std::uint64_t seed = first; seed < first + 20; ++seed) {
    INFO("seed " << seed);
    MqttWorld world(seed);
    world.create_topic("kept", 1);
    auto& subscriber = world.client(kept("s"));
    subscriber.subscribe("#", 2);
    auto& publisher = world.client();
    publisher.acknowledges = false;
    publisher.connect(kept("p"));
    const std::vector<std::string> topics{"live", "kept/x"};
    for (std::uint16_t id = 1; id <= 20; ++id) publisher.publish(topics[id % 2], std::to_string(id), 2, false, {}, id);
    world.run_for(static_cast<std::int64_t>(world.world().random() % 30));
    const auto answered = publisher.count(PacketType::pubrec);
    world.restart();
    publisher.acks.clear();
    publisher.connect(kept("p"));
    CHECK(publisher.session_present);
    for (std::uint16_t id = 1; id <= 20; ++id)
      if (id > answered) publisher.publish(topics[id % 2], std::to_string(id), 2, false, {}, id, true);
    REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == 20 - answered; }));
    for (std::uint16_t id = 1; id <= 20; ++id) publisher.acknowledge(PacketType::pubrel, id);
    REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubcomp) == 20; }));
    subscriber.connect(kept("s"));
    REQUIRE(subscriber.wait_received(20 - (subscriber.received.size() > 20 ? 20 : 0)));
    world.run_for(2000);
    std::map<std::string, std::set<std::uint16_t>> seen;
    for (const auto& got : subscriber.received) seen[got.payload].insert(got.id);
    CHECK(seen.size() == 20);
    // The same again is the same message, under its identifier.
    for (const auto& [payload, ids] : seen) CHECK(ids.size() == 1);
  }
}

TEST_CASE("a QoS 2 publish comes once though its topic is deleted while one loop still stores it") {
  const std::size_t slow = GENERATE(1u, 2u, 3u);  // one of them has neither the sender nor the topic
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 4; });
  world.create_topic("kept", 1);
  const auto names = count_up(0, 20);
  for (const std::string& name : names) {
    auto& subscriber = world.client(kept(name));
    subscriber.subscribe("kept/#", 2);
    subscriber.drop();
  }
  auto& publisher = world.client();
  publisher.acknowledges = false;
  const SimConnect sender{.client_id = "p", .version = 4, .clean = false};
  publisher.connect(sender);
  world.run_for(3000);
  auto& loop = static_cast<SimLoop&>(world.node().services(slow).loop);
  loop.hang_own_disk();
  publisher.publish("kept/x", "once", 2, false, {}, 1);
  world.run_for(200);
  world.delete_topic("kept");
  world.run_for(200);
  publisher.drop();
  publisher.dial(sender);
  world.run_for(1000);
  publisher.publish("kept/x", "once", 2, false, {}, 1, true);
  world.run_for(1000);
  CHECK(publisher.count(PacketType::pubrec) == 0);
  loop.hang_disk(false);
  REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) > 0; }));
  for (const std::string& name : names) {
    auto& subscriber = world.client(kept(name));
    world.run_for(200);
    CHECK(subscriber.received.size() == 1);
  }
}

TEST_CASE("a QoS 2 publish of which the disk has taken only a part is stored once when it comes again") {
  const bool retain = GENERATE(false, true);
  MqttWorld world(test_seed());
  world.create_topic("kept", 1);
  using Names = std::vector<std::string>;
  const Names names = GENERATE(Names{"a", "b", "c", "d", "e"}, Names{});
  for (const std::string& name : names) {
    auto& subscriber = world.client(kept(name));
    subscriber.subscribe("kept/#", 2);
    subscriber.drop();
  }
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  // Its name, its record, the sessions of each loop, and the retained message.
  constexpr std::uint16_t writes = 7;
  for (std::uint16_t nth = 1; nth <= writes; ++nth) {
    world.run_for(3000);
    world.machine().disk().fail(SimDisk::Operation::write, nth);
    for (bool again = false; publisher.count(PacketType::pubrec) < nth; again = true) {
      publisher.publish("kept/x", std::to_string(nth), 2, retain, {}, nth, again);
      REQUIRE(publisher.wait([&] { return publisher.closed() || publisher.count(PacketType::pubrec) == nth; }));
      world.machine().disk().heal();
      if (!publisher.closed()) continue;
      world.run_for(3000);
      publisher.connect(kept("p"));
    }
  }
  std::uint64_t records = 0;
  for (std::size_t i = 0; i < world.node().loops(); ++i) records += world.node().services(i).metrics.records_appended;
  CHECK(records == writes);
  world.run_for(3000);  // The last failure may have struck a write that the publisher did not wait for.
  for (const std::string& name : names) {
    auto& subscriber = world.client(kept(name));
    world.run_for(1000);
    CHECK(subscriber.payloads() == count_up(1, writes + 1));
  }
}

TEST_CASE("a QoS 2 publish that is sent again and again to a disk that takes nothing leaves nothing in memory") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  world.create_topic("kept", 1);
  const SimConnect unchanging{.client_id = "p", .version = 4, .clean = false};  // so it is let in without a write
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(unchanging);
  Services& services = world.node().services(0);
  const auto notes = [&] {
    std::int64_t sum = 0;
    for (ShardId shard{0}; shard.value < services.shard_homes.size(); ++shard.value)
      sum += services.log_of(shard).state(queue_partition(session_queue(shard, 0), 0)).end.value;
    return sum;
  };
  const auto send = [&](bool again) {
    publisher.publish("kept/x", "once", 2, false, {}, 1, again);
    REQUIRE(publisher.wait([&] { return publisher.closed() || publisher.count(PacketType::pubrec) == 1; }));
    world.run_for(3000);
  };
  world.run_for(3000);
  world.machine().disk().fail(SimDisk::Operation::write, 2, 1'000'000);  // behind that of its name
  send(false);
  REQUIRE(publisher.closed());
  const std::int64_t before = notes();
  for (int i = 0; i < 10; ++i) {
    publisher.dial(unchanging);
    REQUIRE(publisher.wait([&] { return publisher.connack.has_value() || publisher.closed(); }));
    if (publisher.connack == 0) send(true);
  }
  CHECK(notes() == before);
  world.machine().disk().heal();
  world.run_for(3000);
  publisher.connect(unchanging);
  send(true);
  CHECK(publisher.count(PacketType::pubrec) == 1);
  CHECK(services.metrics.records_appended == 1);
}

TEST_CASE("a sender whose session does not wait for the disk leaves only so many notes while that takes nothing") {
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.mqtt_protocol.session_durability = Durability::memory;
  });
  world.create_topic("kept", 1);
  const SimConnect sender{.client_id = "p", .version = 4, .clean = false};
  auto& publisher = world.client();
  publisher.acknowledges = false;
  const auto send = [&](bool again) {
    publisher.connect(sender);
    publisher.publish("kept/x", "once", 2, false, {}, 1, again);
    REQUIRE(publisher.wait([&] { return publisher.closed() || publisher.count(PacketType::pubrec) == 1; }));
  };
  world.run_for(3000);
  world.machine().disk().fail(SimDisk::Operation::write, 1, 1'000'000);
  for (int i = 0; i < 800; ++i) {
    send(i > 0);
    REQUIRE(publisher.closed());
  }
  Services& services = world.node().services(0);
  std::int64_t notes = 0;
  for (ShardId shard{0}; shard.value < services.shard_homes.size(); ++shard.value)
    notes += services.log_of(shard).state(queue_partition(session_queue(shard, 0), 0)).end.value;
  CHECK(notes < 1100);
  world.machine().disk().heal();
  world.run_for(3000);
  send(true);
  CHECK(publisher.count(PacketType::pubrec) == 1);
  CHECK(services.metrics.records_appended == 1);
}

TEST_CASE("a QoS 2 publish that is answered before sessions have it is not lost for want of room for its note") {
  MqttWorld world(test_seed(), [](Settings& settings) {
    settings.loops = 1;
    settings.mqtt_protocol.session_durability = Durability::memory;
    settings.storage.sync_interval_ms = 3'600'000;
  });
  auto& subscriber = world.client(kept("s"));
  subscriber.subscribe("live", 2);
  subscriber.drop();
  auto& publisher = world.client(kept("p"));
  const auto publish = [&](int from, int to) {
    for (const std::string& payload : count_up(from, to)) {
      const std::uint16_t id = publisher.publish("live", payload, 2);
      REQUIRE(publisher.wait([&] { return publisher.acknowledged(PacketType::pubcomp, id); }));
    }
    world.run_for(100);
  };
  publish(0, 600);
  Services& services = world.node().services(0);
  Journal& journal = *services.journals.front();
  world.machine().disk().fail_by_chance(SimDisk::Operation::sync, 1'000'000);
  world.world().on(services.loop, [&] { journal.sync(); });
  REQUIRE(publisher.wait([&] { return journal.statistics().failed_syncs > 0; }));
  world.machine().disk().heal();
  world.run_for(100);
  publish(600, 610);
  subscriber.connect(kept("s"));
  REQUIRE(subscriber.wait_received(610));
  CHECK(subscriber.payloads() == count_up(0, 610));
}

TEST_CASE("a QoS 2 publish that is several entries comes once, wherever between them the log ends") {
  const int restarts = GENERATE(0, 1, 2);
  const bool has_one_loop = GENERATE(false, true);  // whose request then fails in one journal, and not in another
  MqttWorld world(test_seed(), [](Settings& settings) { settings.limits.disk_free_bytes = 0; });  // nobody is to wait
  // No two of the groups' sessions get it alike, nor those of QoS 1 as the others.
  std::map<std::string, std::pair<std::string, std::uint8_t>> subscriptions;
  for (const std::string number : {"1", "2", "3"}) {
    subscriptions["once" + number] = {"x", 2};
    subscriptions["often" + number] = {"x", 1};
    subscriptions["member" + number] = {"$share/" + number + "/x", 2};
  }
  for (const auto& [name, subscription] : subscriptions) {
    auto& subscriber = world.client(kept(name));
    subscriber.subscribe(subscription.first, subscription.second);
    subscriber.drop();
  }
  if (has_one_loop) world.restart_with_one_loop();
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  SimDisk& disk = world.machine().disk();
  std::uint16_t sent = 0;
  for (std::uint64_t room = 100;; room += 90) {
    world.run_for(3000);
    disk.limit_bytes(disk.used_bytes() + room);
    ++sent;
    publisher.publish("x", std::to_string(sent), 2, false, {}, sent);
    REQUIRE(publisher.wait([&] { return publisher.closed() || publisher.count(PacketType::pubrec) == 1; }));
    if (!publisher.closed()) break;
    disk.heal();
    for (int i = 0; i < restarts; ++i) world.restart();
    world.run_for(3000);
    publisher.connect(kept("p"));
    publisher.publish("x", std::to_string(sent), 2, false, {}, sent, true);
    REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == 1; }));
    publisher.acks.clear();
  }
  disk.heal();
  world.run_for(1000);  // a write that met the full disk fails those that gather behind it, a CONNECT's too
  CHECK(sent > 10);
  for (const auto& [name, subscription] : subscriptions) {
    INFO(name << " behind " << restarts << " restarts, with one loop " << has_one_loop);
    auto& subscriber = world.client(kept(name));
    world.run_for(1000);
    auto payloads = subscriber.payloads();
    if (subscription.second == 1) payloads.erase(std::unique(payloads.begin(), payloads.end()), payloads.end());
    CHECK(payloads == count_up(1, sent + 1));
  }
}

TEST_CASE("a QoS 2 publish for more sessions than get it in a turn comes once to each, whichever write fails") {
  const bool restarts = GENERATE(false, true);
  const int sessions = GENERATE(1700, 2100);
  CAPTURE(sessions, restarts);
  constexpr std::uint16_t kWrites = 8;
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 2; });
  for (int i = 0; i < sessions; ++i) {
    auto& subscriber = world.client(kept(std::to_string(i)));
    subscriber.subscribe("x", 2);
    subscriber.drop();
  }
  world.restart_with_one_loop();  // the first turn is for one journal then, and the last for the other
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  for (std::uint16_t nth = 1; nth <= kWrites; ++nth) {
    world.run_for(3000);
    world.machine().disk().fail(SimDisk::Operation::write, nth);
    for (bool again = false; publisher.count(PacketType::pubrec) < nth; again = true) {
      publisher.publish("x", std::to_string(nth), 2, false, {}, nth, again);
      REQUIRE(publisher.wait([&] { return publisher.closed() || publisher.count(PacketType::pubrec) == nth; }));
      world.machine().disk().heal();
      if (!publisher.closed()) continue;
      world.run_for(30'000);  // longer than partial notes are kept
      if (restarts) world.restart();
      publisher.connect(kept("p"));
    }
  }
  for (int i = 0; i < sessions; i += 97) {
    auto& subscriber = world.client(kept(std::to_string(i)));
    world.run_for(200);
    REQUIRE(subscriber.payloads() == count_up(1, kWrites + 1));
  }
}

TEST_CASE("a QoS 2 publish comes once to a session, though others that had it have ended before it is sent again") {
  const std::string survivor = GENERATE("a", "b", "c");
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });  // so it is one entry for all
  for (const std::string name : {"a", "b", "c"}) {
    auto& subscriber = world.client(kept(name));
    subscriber.subscribe("x", 2);
    subscriber.drop();
  }
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  const auto publish = [&](std::uint16_t id, bool again) {
    publisher.acks.clear();
    publisher.publish("x", std::to_string(id), 2, false, {}, id, again);
    REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == 1; }));
  };
  publish(1, false);
  publish(2, false);
  for (const std::string name : {"a", "b", "c"})
    if (name != survivor) world.client(kept(name, 0, true)).drop();
  world.run_for(3000);
  world.restart();
  publisher.connect(kept("p"));
  publish(2, true);
  auto& subscriber = world.client(kept(survivor));
  world.run_for(1000);
  CHECK(subscriber.payloads() == count_up(1, 3));
}

TEST_CASE("a long burst at QoS 2 for hundreds of sessions comes once, though the broker ends right behind it") {
  constexpr std::uint16_t kMessages = 1500;
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  for (int i = 0; i < 256; ++i) {
    auto& subscriber = world.client(kept(std::to_string(i)));
    subscriber.subscribe("x", 2);
    subscriber.drop();
  }
  auto& publisher = world.client();
  publisher.acknowledges = false;
  world.run_for(1010 - world.now_ms() % 1000);  // behind a round
  for (const bool again : {false, true}) {
    publisher.acks.clear();
    publisher.connect({.client_id = "p", .version = 4, .clean = false});
    for (std::uint16_t id = 1; id <= kMessages; ++id)
      publisher.publish("x", std::to_string(id), 2, false, {}, id, again);
    REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == kMessages; }));
    world.run_for(20);
    world.restart();
  }
  auto& subscriber = world.client(kept("0"));
  world.run_for(5000);
  CHECK(subscriber.payloads().size() == kMessages);
}

TEST_CASE("the identifier of a refused QoS 2 publish is free for another message, though the power fails at once") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_payload_bytes = 4; });
  auto& subscriber = world.client(kept("s"));
  subscriber.subscribe("x", 2);
  subscriber.drop();
  auto& publisher = world.client();
  publisher.acknowledges = false;
  publisher.connect(kept("p"));
  publisher.publish("x", "too long", 2, true, {}, 1);
  publisher.publish("y", "", 2, false, {}, 2);
  REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == 2; }));
  CHECK(publisher.acks.at(0).reason == 0x97);
  CHECK(publisher.acks.at(1).id == 2);
  world.restart(true);
  publisher.acks.clear();
  publisher.connect(kept("p"));
  publisher.publish("x", "new", 2, false, {}, 1);
  REQUIRE(publisher.wait([&] { return publisher.count(PacketType::pubrec) == 1; }));
  subscriber.connect(kept("s"));
  world.run_for(1000);
  CHECK(subscriber.payloads() == std::vector<std::string>{"too long", "new"});
}

TEST_CASE("a QoS 2 message that was sent in the broker's last moment comes again with DUP, and a later one without") {
  const bool power = GENERATE(false, true);
  MqttWorld world(test_seed());
  auto& subscriber = world.client(kept("s"));
  subscriber.acknowledges = false;
  REQUIRE(subscriber.subscribe("t", 2) == 2);
  auto& publisher = world.client({.client_id = "p"});
  publisher.publish("t", "before", 2);
  REQUIRE(subscriber.wait_received(1));
  world.restart(power);
  publisher.connect({.client_id = "p"});
  publisher.publish_and_wait("t", "behind", 2);
  subscriber.connect(kept("s"));
  REQUIRE(subscriber.wait_received(3));
  REQUIRE(subscriber.payloads() == std::vector<std::string>{"before", "before", "behind"});
  CHECK_FALSE(subscriber.received[0].duplicate);
  CHECK(subscriber.received[1].duplicate);
  CHECK(subscriber.received[1].id == subscriber.received[0].id);
  CHECK_FALSE(subscriber.received[2].duplicate);
}

TEST_CASE(
    "the identifier of a QoS 2 message that was sent in the broker's last moment is released if that is dropped") {
  const bool power = GENERATE(false, true);
  const bool expires = GENERATE(false, true);  // else the client has no room for it any more
  MqttWorld world(test_seed());
  auto& absent = world.client(kept("absent"));
  REQUIRE(absent.subscribe("t", 2) == 2);
  absent.drop();
  auto& subscriber = world.client(kept("s"));
  subscriber.acknowledges = false;
  REQUIRE(subscriber.subscribe("t", 2) == 2);
  auto& publisher = world.client({.client_id = "p"});
  publisher.publish("t", std::string(500, 'x'), 2, false, expires ? 5 : 500);
  REQUIRE(subscriber.wait_received(1));
  const std::uint16_t id = subscriber.received[0].id;
  world.restart(power, 10'000);
  publisher.connect({.client_id = "p"});
  publisher.publish_and_wait("t", "behind", 2);

  SimConnect again = kept("s");
  again.maximum_packet_size = expires ? 0 : 200;
  subscriber.acknowledges = true;
  subscriber.connect(again);
  REQUIRE(subscriber.wait([&] { return subscriber.received.back().payload == "behind"; }));
  CHECK(subscriber.wait([&] { return subscriber.acknowledged(PacketType::pubrel, id); }));

  // Who never had it does not get it, and need not answer that PUBREL: Paho for C does not in some versions.
  again.client_id = "absent";
  again.receive_maximum = 1;
  absent.acknowledges = false;
  absent.connect(again);
  REQUIRE(absent.wait_received(1));
  CHECK(absent.payloads() == std::vector<std::string>{"behind"});
  CHECK_FALSE(subscriber.closed());
}
