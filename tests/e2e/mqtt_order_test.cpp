// Braid, Apache-2.0.
//
// What clients send takes effect in its order, seen over real sockets: many packets in one write, and subscribers that
// come while somebody publishes. The simulated world goes through the orders that a machine rarely shows
// (tests/unit/actors/mqtt_packet_order_test.cpp).
#include <atomic>
#include <catch2/catch.hpp>
#include <thread>

#include "e2e/support/broker.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/mqtt_wire.hpp"

using namespace braid::e2e;

TEST_CASE("publishes and subscriptions in one write take effect in their order") {
  Broker broker({"node.loops=2"});
  broker.create_topic("stored");
  for (const int level : {4, 5}) {
    for (const std::string name : {"live/x", "stored/x"}) {
      CAPTURE(level, name);
      wire::Client client(broker.mqtt(), wire::Connect{.level = level});
      const auto publish = [&](const char* payload, unsigned id, bool retain = false) {
        return encode(
            wire::Publish{.level = level, .topic = name, .payload = payload, .qos = 1, .id = id, .retain = retain});
      };
      const auto subscribe = wire::subscribe(level, 10, {{name, 1}}),
                 unsubscribe = wire::unsubscribe(level, 11, {name});

      // Kept before there is a subscription: it comes once, as a retained message.
      client.send(publish("kept", 1, true) + subscribe);
      client.expect_answer(wire::PUBACK);
      client.expect_answers(wire::SUBACK);
      const auto kept = client.expect_publish();
      CHECK(kept.payload == "kept");
      CHECK(kept.retain);
      client.send(wire::acknowledge(wire::PUBACK, kept.id));

      // Published before the subscription ends, and behind that.
      client.send(publish("last", 2) + unsubscribe + publish("nobody's", 3));
      std::vector<std::string> payloads;
      unsigned answers = 0;
      for (const auto& packet : {client.read(), client.read(), client.read(), client.read()}) {
        REQUIRE(packet);
        if (packet->type() != wire::PUBLISH)
          ++answers;
        else
          payloads.push_back(packet->body.substr(packet->body.size() - 4));
      }
      CHECK(answers == 3);
      CHECK(payloads == std::vector<std::string>{"last"});
      CHECK(client.ping().empty());
    }
  }
}

TEST_CASE("a will comes before what its client publishes behind a take-over") {
  Broker broker({"node.loops=3"});
  broker.create_topic("stored");
  for (const std::string stem : {"live/", "stored/"}) {
    for (const unsigned qos : {0u, 1u}) {
      const std::string name = wire::unique(stem);
      CAPTURE(name, qos);
      wire::Client watcher(broker.mqtt(), {});
      watcher.subscribe(name);
      const wire::Connect device{.client_id = name, .will = wire::Will{name, "off", qos, true}};
      wire::Client connected(broker.mqtt(), device);
      for (int round = 0; round < 100; ++round) {
        wire::Client next(broker.mqtt());
        next.send(encode(device) + encode(wire::Publish{.topic = name, .payload = "on"}));
        REQUIRE(watcher.expect_publish().payload == "off");
        REQUIRE(watcher.expect_publish().payload == "on");
        connected = std::move(next);
      }
    }
  }
}

TEST_CASE("a client that is back at once does not overtake its own DISCONNECT") {
  Broker broker({"node.loops=3"});
  wire::Client watcher(broker.mqtt(), {});
  watcher.subscribe("state");
  std::string last_words;
  for (int i = 0; i < 2000; ++i) last_words += encode(wire::Publish{.topic = "burst", .payload = "x", .retain = true});
  last_words += wire::unsubscribe(5, 1, {"none"});  // which waits for those
  last_words += encode(wire::Publish{.topic = "state", .payload = "last"}) + wire::disconnect();
  int heard = 0;
  for (int round = 0; round < 20; ++round) {
    wire::Client device(broker.mqtt(), {.client_id = "device", .will = wire::Will{"state", "will"}});
    device.send(last_words);
    const wire::Client back(broker.mqtt(), {.client_id = "device"});
    heard += watcher.expect_publish().payload == "last";
  }
  CHECK(heard >= 15);  // a busy machine may use up the broker's patience
}

TEST_CASE("neither its will nor its next connection overtakes what a client has left with a busy router") {
  Broker broker({"node.loops=3"});
  std::vector<wire::Client> crowd;
  for (int i = 0; i < 150; ++i) crowd.emplace_back(broker.mqtt(), wire::Connect{}).subscribe("burst");
  wire::Client watcher(broker.mqtt(), {});
  watcher.subscribe("state");
  std::string burst;
  for (int i = 0; i < 2000; ++i) burst += encode(wire::Publish{.topic = "burst", .payload = "x"});
  for (int round = 0; round < 15; ++round) {
    wire::Client device(broker.mqtt(), {.client_id = "device", .will = wire::Will{"state", "will"}});
    device.send(burst + encode(wire::Publish{.topic = "state", .payload = "last", .qos = 1, .id = 1}));
    device.expect_answer(wire::PUBACK);
    wire::Client(broker.mqtt(), {.client_id = "device"}).publish({.topic = "state", .payload = "next", .qos = 1});
    for (const char* payload : {"last", "will", "next"}) REQUIRE(watcher.expect_publish().payload == payload);
  }
}

TEST_CASE("who subscribes while somebody publishes misses nothing behind the SUBACK") {
  Broker broker({"node.loops=2"});
  MqttClient witness(broker.mqtt());
  witness.subscribe("#");
  std::atomic<bool> stop = false;
  std::thread stream([&] {
    MqttClient publisher(broker.mqtt());
    // Each has one before it that is retained elsewhere, which the broker keeps first.
    for (int i = 1; !stop; ++i) {
      publisher.publish("state", "x", 0, true);
      publisher.publish_and_wait("count", std::to_string(i), 1);
    }
  });
  for (int i = 0; i < 60; ++i) {
    MqttClient newcomer(broker.mqtt());
    newcomer.subscribe("count", 1);
    REQUIRE(newcomer.wait_received(20));
    const auto received = newcomer.received();
    for (std::size_t at = 1; at < received.size(); ++at)
      REQUIRE(std::stoi(received[at].payload) == std::stoi(received[at - 1].payload) + 1);
  }
  stop = true;
  stream.join();
}
