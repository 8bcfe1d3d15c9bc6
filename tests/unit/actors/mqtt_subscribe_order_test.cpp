// Braid, Apache-2.0.
//
// What reaches a subscription: every message once, be it published just before, just behind or while the SUBSCRIBE is
// worked on, however long the look-up of retained messages takes. In the simulated world, over many orders of the same
// messages.
#include <algorithm>
#include <map>
#include <set>

#include "mqtt_world.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

TEST_CASE("a publish right behind a subscribe reaches that subscription") {
  const auto first = test_seed();
  for (auto seed = first; seed < first + 10; ++seed) {
    CAPTURE(seed);
    MqttWorld world(seed);
    world.create_topic("stored", 3);
    auto& client = world.client({.client_id = "c"});
    MqttPackets out;
    std::vector<std::string> expected;
    // A group's router may be on another loop than the session's.
    for (const std::string filter : {"live/a", "stored/#", "$share/g/live/b", "$share/h/live/c", "+/d"}) {
      out.subscribe(filter);
      auto topic = filter.substr(filter.starts_with("$share") ? 9 : 0);
      if (topic == "stored/#") topic = "stored/x";
      if (topic == "+/d") topic = "other/d";
      for (const int qos : {0, 1}) {
        out.publish(topic, topic + std::to_string(qos), qos);
        expected.push_back(topic + std::to_string(qos));
      }
    }
    client.write(out.finish());
    REQUIRE(client.wait_received(expected.size()));
    CHECK(client.subacks.size() == 5);
    auto got = client.payloads();
    std::sort(got.begin(), got.end());
    std::sort(expected.begin(), expected.end());
    CHECK(got == expected);
    CHECK(client.count(mqtt::PacketType::puback) == 5);
  }
}

TEST_CASE("a message that is retained after a subscription comes live once, and each older name once with RETAIN 1") {
  MqttWorld world(test_seed());
  auto& publisher = world.client({.client_id = "p"});
  constexpr int names = 250;
  for (int i = 0; i < names; ++i) publisher.publish_and_wait("a/" + std::to_string(i), "old", 1, true);
  auto& subscriber = world.client();
  subscriber.acknowledges = false;
  subscriber.connect({.client_id = "s", .receive_maximum = 1});
  // The first look-up waits for the client, and the second one for the first.
  REQUIRE(subscriber.subscribe("a/#", 1) == 1);
  REQUIRE(subscriber.subscribe("b", 0) == 0);
  publisher.publish_and_wait("b", "live", 1, true);
  for (int i = 0; i < names; i += 10) publisher.publish_and_wait("a/" + std::to_string(i), "new", 1, true);
  publisher.publish_and_wait("a/more", "new", 1, true);
  // What the first look-up had found already may come in its old form first.
  std::map<std::string, std::vector<std::string>> live, retained;
  std::map<std::string, std::string> last;
  REQUIRE(subscriber.wait([&] {
    for (const auto& one : std::exchange(subscriber.received, {})) {
      (one.retain ? retained : live)[one.topic].push_back(one.payload);
      last[one.topic] = one.payload;
      if (one.qos == 1) subscriber.acknowledge(mqtt::PacketType::puback, one.id);
    }
    return retained.size() == names && live.size() == names / 10 + 2;
  }));
  world.run_for(1000);
  CHECK(subscriber.received.empty());
  for (const auto& [name, payloads] : live) {
    CHECK(payloads == std::vector<std::string>{name == "b" ? "live" : "new"});
    CHECK(last[name] == payloads.back());
  }
  int replaced = 0;
  for (const auto& [name, payloads] : retained) {
    CAPTURE(name, payloads);
    REQUIRE(payloads.size() == 1);
    CHECK((payloads[0] == "old" || live.contains(name)));
    replaced += payloads[0] == "new" ? 1 : 0;
  }
  // Of the second and the third page, or the test shows nothing.
  CHECK(replaced > 1);
}

TEST_CASE("a client that subscribes faster than its retained messages are looked up gets all of them") {
  MqttWorld world(test_seed());
  auto& publisher = world.client({.client_id = "p"});
  std::set<std::string> expected;
  constexpr std::uint16_t filters = 3000;
  for (int i = 0; i < filters; i += 30) {
    expected.insert("a/" + std::to_string(i));
    publisher.publish_and_wait("a/" + std::to_string(i), "old", 1, true);
  }
  // One message at a time: its acknowledgements must be read although no more subscriptions are taken meanwhile.
  auto& subscriber = world.client({.client_id = "s", .receive_maximum = 1});
  MqttPackets out;
  for (std::uint16_t id = 0; id < filters; ++id) out.subscribe("a/" + std::to_string(id));
  subscriber.write(out.finish());
  REQUIRE(subscriber.wait([&] { return subscriber.subacks.size() == filters; }));
  REQUIRE(subscriber.wait_received(expected.size()));
  world.run_for(1000);
  std::set<std::string> got;
  for (const auto& one : subscriber.received) CHECK(got.insert(one.topic).second);
  CHECK(got == expected);
}

TEST_CASE("no retained message is missed by those who subscribe while it is published") {
  const auto first = test_seed();
  for (auto seed = first; seed < first + 30; ++seed) {
    CAPTURE(seed);
    MqttWorld world(seed);
    if (seed % 2 == 0) world.create_topic("r", 2);
    std::vector<MqttSim*> publishers, subscribers;
    for (int i = 0; i < 3; ++i) publishers.push_back(&world.client({.client_id = "p" + std::to_string(i)}));
    for (int i = 0; i < 3; ++i) subscribers.push_back(&world.client({.client_id = "s" + std::to_string(i)}));
    // Several reads of each publisher, so that some wait for the keeper behind others.
    std::set<std::string> names;
    for (int round = 0; round < 6; ++round) {
      for (std::size_t i = 0; i < publishers.size(); ++i) {
        const auto name = "r/" + std::to_string(i) + "/" + std::to_string(round);
        publishers[i]->publish(name, name, 1, true);
        names.insert(name);
      }
      if (round % 2 == 1) {
        MqttPackets out;
        out.subscribe("r/#");
        subscribers[static_cast<std::size_t>(round / 2)]->write(out.finish());
      }
    }
    for (auto* subscriber : subscribers) {
      std::set<std::string> got;
      subscriber->wait(
          [&] {
            for (const auto& one : subscriber->received) got.insert(one.topic);
            return got.size() == names.size();
          },
          5000);
      CHECK(got == names);
    }
  }
}

TEST_CASE("a connection whose CONNACK the client has no room for changes nothing of its session") {
  MqttWorld world(test_seed());
  const SimConnect options{.client_id = "c",
                           .clean = false,
                           .expiry_s = 100,
                           .will = SimWill{.topic = "will", .payload = "gone", .delay_s = 50}};
  auto narrow = options;
  narrow.maximum_packet_size = 10;
  narrow.will.reset();
  const auto refused = [&] {
    auto& other = world.client();
    other.dial(narrow);
    REQUIRE(other.wait([&] { return other.closed(); }));
    CHECK(other.connack == 0x95);
  };
  auto& watcher = world.client({.client_id = "w"});
  watcher.subscribe("will");
  auto& client = world.client(options);
  client.subscribe("t", 1);
  refused();
  world.run_for(100);
  CHECK_FALSE(client.closed());
  client.drop();
  watcher.publish_and_wait("t", "kept");
  world.run_for(20'000);
  refused();
  narrow.clean = true;
  refused();
  world.run_for(25'000);
  CHECK(watcher.received.empty());
  REQUIRE(watcher.wait_received(1, 10'000));
  CHECK(watcher.received.front().payload == "gone");
  client.connect(options);
  CHECK(client.session_present);
  REQUIRE(client.wait_received(1));
  CHECK(client.received.front().payload == "kept");
  client.drop();
  // Its hundred seconds go on.
  world.run_for(99'000);
  refused();
  world.run_for(2'000);
  client.connect(options);
  CHECK_FALSE(client.session_present);
}

TEST_CASE("a retained message takes the place of one as large though there is no room for another") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_bytes = 150'000; });
  auto& client = world.client({.client_id = "c"});
  client.publish_and_wait("state", std::string(100'000, 'a'), 1, true);
  client.publish_and_wait("state", std::string(100'000, 'b'), 1, true);
  CHECK(client.acks.back().reason < 0x80);
  client.publish_and_wait("other", std::string(100'000, 'c'), 1, true);
  CHECK(client.acks.back().reason == 0x97);
  client.subscribe("state");
  REQUIRE(client.wait_received(1));
  CHECK(client.received.front().payload.front() == 'b');
}

TEST_CASE("the broker's figures are retained though there is no room for what clients publish") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.mqtt_protocol.max_retained_bytes = 1; });
  world.run_for(11'000);
  auto& client = world.client({.client_id = "c"});
  client.subscribe("$SYS/broker/uptime");
  REQUIRE(client.wait_received(1));
  CHECK(client.received.front().retain);
}
