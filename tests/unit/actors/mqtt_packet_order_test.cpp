// Braid, Apache-2.0.
//
// What one connection sends takes effect in its order, however much of it arrives at once: publishes, subscriptions,
// their end and its own. In the simulated world, for messages that no topic stores and for those that one does, over
// many orders of the same messages between loops.
#include "mqtt_world.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;
using mqtt::PacketType;

namespace {

/// Calls `work(world, client, name)` in worlds of several seeds, with a name of live and one of stored messages.
/// Somebody else subscribes to both, so that publishes are on their way to a router in any case.
void in_many_orders(const std::function<void(MqttWorld&, MqttSim&, const std::string&)>& work) {
  const auto first = test_seed();
  for (auto seed = first; seed < first + 10; ++seed) {
    CAPTURE(seed);
    MqttWorld world(seed);
    world.create_topic("stored", 3);
    world.client({.client_id = "witness"}).subscribe("#");
    for (const std::string name : {"live/x", "stored/x"}) {
      CAPTURE(name);
      work(world, world.client({.client_id = name}), name);
    }
  }
}

}  // namespace

TEST_CASE("a message that is retained before its publisher subscribes comes once, as a retained one") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    for (const int qos : {0, 1, 2}) {
      CAPTURE(qos);
      client.received.clear();
      const auto value = std::to_string(qos);
      client.write(MqttPackets().publish(name, value, qos, true).subscribe(name, 2).finish());
      REQUIRE(client.wait_received(1));
      world.run_for(100);
      CHECK(client.payloads() == std::vector{value});
      CHECK(client.received.front().retain);
      client.unsubscribe(name);
    }
  });
}

TEST_CASE("a message that its publisher sent before it subscribed does not come") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    for (const std::string& filter : {name, "$share/g/" + name}) {
      CAPTURE(filter);
      client.received.clear();
      client.write(MqttPackets().publish(name, "before").subscribe(filter).publish(name, "behind").finish());
      REQUIRE(client.wait_received(1));
      world.run_for(100);
      CHECK(client.payloads() == std::vector<std::string>{"behind"});
      client.unsubscribe(filter);
    }
  });
}

TEST_CASE("a message that its publisher sent before it unsubscribed comes, and none of later") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    for (const std::string& filter : {name, "$share/g/" + name}) {
      for (const int qos : {0, 1, 2}) {
        CAPTURE(filter, qos);
        client.received.clear();
        const auto unsubacks = client.unsubacks;
        REQUIRE(client.subscribe(filter, 2) == 2);
        client.write(
            MqttPackets().publish(name, "before", qos).unsubscribe(filter).publish(name, "behind", qos).finish());
        REQUIRE(client.wait_received(1));
        world.run_for(100);
        CHECK(client.payloads() == std::vector<std::string>{"before"});
        CHECK(client.unsubacks == unsubacks + 1);
      }
    }
  });
}

TEST_CASE("a subscription that ends in the write that began it leaves nothing behind") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    for (const std::string& filter : {name, "$share/g/" + name}) {
      CAPTURE(filter);
      const auto subacks = client.subacks.size(), unsubacks = client.unsubacks;
      client.write(MqttPackets().subscribe(filter).unsubscribe(filter).publish(name, "behind").finish());
      REQUIRE(client.wait([&] { return client.unsubacks > unsubacks; }));
      CHECK(client.subacks.size() == subacks + 1);
      client.publish_and_wait(name, "later");
      world.run_for(100);
      CHECK(client.received.empty());
    }
  });
}

TEST_CASE("what stands before a DISCONNECT is done and answered") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    const SimConnect lasting{.client_id = "lasting " + name, .clean = false, .expiry_s = 1000};
    auto& other = world.client(lasting);
    other.write(MqttPackets().subscribe(name).publish(name, "own").disconnect().finish());
    REQUIRE(other.wait([&] { return other.closed(); }));
    CHECK(other.subacks == std::vector{1});
    CHECK(other.count(PacketType::puback) == 1);
    client.publish_and_wait(name, "others'");
    other.connect(lasting);
    CHECK(other.session_present);
    REQUIRE(other.wait([&] {
      const auto got = other.payloads();
      return std::count(got.begin(), got.end(), "own") >= 1 && std::count(got.begin(), got.end(), "others'") == 1;
    }));
  });
}

TEST_CASE("a will comes behind what its client published") {
  in_many_orders([](MqttWorld& world, MqttSim& client, const std::string& name) {
    REQUIRE(client.subscribe(name) == 1);
    auto& other =
        world.client({.client_id = "mortal " + name, .will = SimWill{.topic = name, .payload = "will", .qos = 1}});
    other.write(MqttPackets()
                    .publish(name, "retained", 1, true)
                    .publish(name, "last")
                    .disconnect(mqtt::ReasonCode::disconnect_with_will)
                    .finish());
    REQUIRE(client.wait_received(3));
    CHECK(client.payloads() == std::vector<std::string>{"retained", "last", "will"});
  });
}

TEST_CASE("who subscribes during a stream of messages misses none behind its SUBACK, and gets none twice") {
  const auto first = test_seed();
  for (auto seed = first; seed < first + 30; ++seed) {
    CAPTURE(seed);
    // Each message has one before it that is retained elsewhere: it has to wait for the keeper.
    const bool retained = seed % 2 != 0;
    MqttWorld world(seed);
    world.create_topic("stored", 2);
    world.client({.client_id = "witness"}).subscribe("#");
    for (const std::string name : {"live/x", "stored/x"}) {
      CAPTURE(name, retained);
      auto& publisher = world.client({.client_id = "p"});
      struct Newcomer {
        MqttSim* client = nullptr;
        int asked = 0, in_force = 0;  ///< messages that were sent before its SUBSCRIBE and before its SUBACK came
      };
      std::vector<Newcomer> newcomers;
      for (int i = 0; i < 10; ++i) newcomers.push_back({&world.client({.client_id = name + std::to_string(i)})});
      constexpr int messages = 60;
      for (int n = 1; n <= messages; ++n) {
        MqttPackets out;
        if (!retained) out.publish("live/elsewhere", "x", 0, true);
        publisher.write(out.publish(name, std::to_string(n), 1, retained).finish());
        for (auto& one : newcomers) {
          if (one.asked == 0 && world.world().random() % 20 == 0) {
            one.client->write(MqttPackets().subscribe(name).finish());
            one.asked = n;
          }
          if (one.in_force == 0 && !one.client->subacks.empty()) one.in_force = n;
        }
        world.run_for(static_cast<std::int64_t>(world.world().random() % 3));
      }
      for (const auto& one : newcomers) {
        if (one.asked == 0) continue;
        const auto got = [&] {
          std::vector<int> values;
          for (const auto& each : one.client->received)
            // A value that is replaced during the subscription comes once more, with RETAIN 1.
            if (const int value = std::stoi(each.payload); !each.retain || values.empty() || values.back() != value)
              values.push_back(value);
          return values;
        };
        one.client->wait([&] { return !one.client->received.empty() && got().back() == messages; }, 5000);
        const auto values = got();
        CAPTURE(one.asked, one.in_force, values);
        if (one.in_force == 0 && !retained) continue;
        // A retained one may be of before; from the next one on all of them.
        REQUIRE_FALSE(values.empty());
        CHECK(values.back() == messages);
        for (std::size_t i = 1; i < values.size(); ++i) CHECK(values[i] == values[i - 1] + 1);
        if (one.in_force != 0) CHECK(values.front() <= one.in_force + 1);
      }
    }
  }
}

TEST_CASE("of very many changes of subscriptions that come at once only some hundred are under way") {
  constexpr std::size_t kPackets = 3000;
  const bool subscribes = GENERATE(true, false);
  MqttWorld world(
      test_seed(), [](Settings& settings) { settings.loops = 1; }, 1u << 20);
  MqttSim& client = world.client({.client_id = "restless"});
  const std::uint64_t& taken = world.node().services(0).metrics.mqtt_packets_received;
  MqttPackets packets;
  for (std::size_t i = 0; i < kPackets; ++i) subscribes ? packets.subscribe("a") : packets.unsubscribe("a");
  client.write(packets.finish());
  std::uint64_t seen = taken, most_at_once = 0;
  REQUIRE(client.wait([&] {
    most_at_once = std::max(most_at_once, taken - std::exchange(seen, taken));
    return client.subacks.size() + client.unsubacks == kPackets;
  }));
  CHECK(most_at_once < kPackets / 2);
}
