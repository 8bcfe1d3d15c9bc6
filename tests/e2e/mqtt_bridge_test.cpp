// Braid, Apache-2.0.
//
// A real Mosquitto as a bridge to Braid, at each version that it speaks. What one broker is told reaches the other once
// and does not come back, retained messages stay retained, and the state of the bridge is published where Mosquitto's
// users look for it.
#include <catch2/catch.hpp>
#include <csignal>
#include <fstream>

#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/raw.hpp"

using namespace braid::e2e;

namespace {

/// Mosquitto with its default settings beside what a bridge cannot do without.
struct Mosquitto {
  Ports ports;
  std::unique_ptr<Background> process;

  Mosquitto(const Broker& braid, const std::string& version, const std::string& more = {}) {
    const std::string file = temporary_directory() + "/mosquitto-" + version + ".conf";
    std::ofstream(file) << "user root\nlistener " << port() << " 127.0.0.1\nallow_anonymous true\n"
                        << "connection bridge\naddress 127.0.0.1:" << braid.mqtt() << "\nremote_clientid " << version
                        << "\nrestart_timeout 1\n"
                        << (version == "mqttv311" ? std::string() : "bridge_protocol_version " + version + "\n")
                        << "topic in/# in 1\ntopic out/# out 1\ntopic both/# both 2\n"
                        << more;
    process = std::make_unique<Background>("exec /usr/sbin/mosquitto -c " + file);
    REQUIRE(eventually([this] { return listens(); }));
  }
  std::uint16_t port() const { return ports[0]; }
  bool listens() const {
    try {
      const RawConnection connection(port());
      return true;
    } catch (const std::exception&) {
      return false;
    }
  }
};

std::string state_topic(const std::string& name) {
  return "$SYS/broker/connection/" + name + "/state";
}

/// The payload of the one message that `filter` has retained, or nothing.
std::string retained(std::uint16_t port, const std::string& topic) {
  MqttClient client(port);
  client.subscribe(topic, 1);
  return client.wait_received(1, 300) && client.received()[0].retain ? client.received()[0].payload : std::string();
}

std::size_t count(const MqttClient& client, const std::string& payload) {
  std::size_t found = 0;
  for (const auto& message : client.received()) found += message.payload == payload;
  return found;
}

bool got(const MqttClient& client, const std::string& payload) {
  return eventually([&] { return count(client, payload) != 0; });
}

}  // namespace

TEST_CASE("Mosquitto is a bridge to Braid: in, out and both ways, without an echo") {
  const std::string version = GENERATE("mqttv31", "mqttv311", "mqttv50");
  CAPTURE(version);
  Broker braid;
  Mosquitto mosquitto(braid, version);
  REQUIRE(eventually([&] { return retained(braid.mqtt(), state_topic(version)) == "1"; }, 20000));
  MqttClient here(braid.mqtt()), there(mosquitto.port());
  for (auto* client : {&here, &there}) client->subscribe("#", 2);

  // In the order of the bridge's subscriptions, so that the last one's message says that all are in force.
  REQUIRE(eventually([&] {
    here.publish_and_wait("both/ready", "ready");
    return count(there, "ready") != 0;
  }));
  REQUIRE(here.publish_and_wait("in/x", "to mosquitto"));
  REQUIRE(here.publish_and_wait("out/x", "stays at braid"));
  REQUIRE(here.publish_and_wait("both/x", "braid's", 2));
  REQUIRE(there.publish_and_wait("in/x", "stays at mosquitto"));
  REQUIRE(there.publish_and_wait("out/x", "to braid"));
  REQUIRE(there.publish_and_wait("both/x", "mosquitto's", 2));
  CHECK(got(there, "to mosquitto"));
  CHECK(got(there, "braid's"));
  CHECK(got(here, "to braid"));
  CHECK(got(here, "mosquitto's"));

  // Retained where it was published, so where it arrives too, though the bridge was there already.
  REQUIRE(here.publish_and_wait("both/kept", "kept by braid", 1, true));
  CHECK(got(there, "kept by braid"));
  CHECK(eventually([&] { return retained(mosquitto.port(), "both/kept") == "kept by braid"; }));
  REQUIRE(there.publish_and_wait("both/also", "kept by mosquitto", 1, true));
  CHECK(got(here, "kept by mosquitto"));
  CHECK(eventually([&] { return retained(braid.mqtt(), "both/also") == "kept by mosquitto"; }));

  // An echo would be there by now: it would have come before this, on the same way.
  REQUIRE(here.publish_and_wait("both/x", "last of braid", 2));
  REQUIRE(there.publish_and_wait("both/x", "last of mosquitto", 2));
  CHECK(got(there, "last of braid"));
  CHECK(got(here, "last of mosquitto"));
  for (const auto* payload : {"braid's", "mosquitto's", "kept by braid", "kept by mosquitto"}) {
    CHECK(count(here, payload) == 1);
    CHECK(count(there, payload) == 1);
  }
  CHECK(count(here, "stays at mosquitto") == 0);
  CHECK(count(there, "stays at braid") == 0);

  // Its will says that it has gone.
  mosquitto.process->kill(SIGKILL);
  CHECK(eventually([&] { return retained(braid.mqtt(), state_topic(version)) == "0"; }));
}

TEST_CASE("a burst at QoS 2 reaches Mosquitto whole over its bridge") {
  constexpr std::size_t messages = 300;
  const std::string version = GENERATE("mqttv31", "mqttv311", "mqttv50");
  CAPTURE(version);
  Broker braid;
  Mosquitto mosquitto(braid, version);
  MqttClient here(braid.mqtt()), there(mosquitto.port());
  there.subscribe("both/#", 1);
  REQUIRE(eventually(
      [&] {
        here.publish_and_wait("both/ready", "ready");
        return count(there, "ready") != 0;
      },
      20000));
  for (std::size_t i = 0; i < messages; ++i) here.publish("both/x", "burst", 2);
  CHECK(eventually([&] { return count(there, "burst") == messages; }, 20000));
}

TEST_CASE("what is published while a bridge is away reaches it when it comes back") {
  Broker braid;
  const auto away = std::make_unique<Mosquitto>(braid, "mqttv311");
  REQUIRE(eventually([&] { return retained(braid.mqtt(), state_topic("mqttv311")) == "1"; }, 20000));
  MqttClient here(braid.mqtt());
  {
    MqttClient there(away->port());
    there.subscribe("in/#", 1);
    REQUIRE(eventually([&] {
      here.publish_and_wait("in/ready", "ready");
      return count(there, "ready") != 0;
    }));
  }
  away->process->kill(SIGKILL);
  REQUIRE(eventually([&] { return retained(braid.mqtt(), state_topic("mqttv311")) == "0"; }));
  REQUIRE(here.publish_and_wait("in/x", "meanwhile", 1, true));
  const Mosquitto back(braid, "mqttv311");
  CHECK(eventually([&] { return retained(back.port(), "in/x") == "meanwhile"; }, 20000));
}

TEST_CASE("nothing comes back to a bridge that says nothing of itself and keeps no session") {
  Broker braid;
  Mosquitto mosquitto(braid, "mqttv311", "cleansession true\nnotifications false\n");
  MqttClient here(braid.mqtt()), there(mosquitto.port());
  for (auto* client : {&here, &there}) client->subscribe("both/#", 1);
  REQUIRE(eventually(
      [&] {
        here.publish_and_wait("both/ready", "ready");
        return count(there, "ready") != 0;
      },
      20000));
  for (int i = 0; i < 200; ++i) {
    there.publish("both/x", "from mosquitto " + std::to_string(i));
    here.publish("both/x", "from braid " + std::to_string(i));
  }
  REQUIRE(there.publish_and_wait("both/x", "end"));
  REQUIRE(got(here, "end"));
  // What would come back of all that comes before this.
  REQUIRE(here.publish_and_wait("both/x", "last"));
  REQUIRE(got(there, "last"));
  for (const auto* client : {&here, &there})
    for (int i = 0; i < 200; ++i) {
      CHECK(count(*client, "from braid " + std::to_string(i)) == 1);
      CHECK(count(*client, "from mosquitto " + std::to_string(i)) == 1);
    }
}
