// Braid, Apache-2.0.
//
// Messages of megabytes with the settings that a broker has by itself, and what clients of each version see when one is
// too large: a home's list of devices is, and its gateway knows nothing but to send it again.
#include <catch2/catch.hpp>

#include "e2e/support/broker.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/mqtt_wire.hpp"

using namespace braid::e2e;

TEST_CASE("messages of 3 MB reach subscribers, retained ones too, and topics") {
  Broker broker;
  broker.create_topic("devices");
  const std::string list(3'000'000, 'd');
  MqttClient subscriber(broker.mqtt());
  subscriber.subscribe("#", 1);
  for (const int version : {3, 4, 5}) {
    MqttClient publisher(broker.mqtt(), {.version = version});
    REQUIRE(publisher.publish_and_wait("live/" + std::to_string(version), list, 1, true));
    REQUIRE(publisher.publish_and_wait("devices/" + std::to_string(version), list, 2));
  }
  REQUIRE(subscriber.wait_received(6));
  for (const auto& message : subscriber.received()) CHECK(message.payload == list);
  MqttClient late(broker.mqtt());
  late.subscribe("live/#", 1);
  REQUIRE(late.wait_received(3));
  for (const auto& message : late.received()) CHECK(message.payload == list);
  const auto stored = read_all(broker.bootstrap(), "devices");
  REQUIRE(stored.size() == 3);
  for (const auto& message : stored) CHECK(message.value == list);
}

TEST_CASE("what is too large is never acknowledged, and clients of MQTT 5 are told") {
  Broker broker({"mqtt.max_packet_bytes=100KiB"});
  broker.create_topic("small", 1, {"max.message.bytes=1000"});
  MqttClient subscriber(broker.mqtt());
  subscriber.subscribe("#", 1);
  for (const int version : {3, 4}) {
    for (const unsigned qos : {1u, 2u})
      for (const auto& [topic, bytes] : {std::pair("devices", 200'000u), std::pair("small/x", 2000u)}) {
        wire::Client rejected(broker.mqtt(), {.level = version, .client_id = "gateway"});
        const std::string packet = wire::encode(
            wire::Publish{.level = version, .topic = topic, .payload = std::string(bytes, 'd'), .qos = qos, .id = 1});
        rejected.send(packet.substr(0, 4000));
        CHECK(!rejected.read());
        CHECK(rejected.ends());
      }
    MqttClient publisher(broker.mqtt(), {.client_id = "gateway", .version = version});
    publisher.publish("devices", std::string(200'000, 'd'), 0);
    // On the same connection, behind all of it.
    CHECK(publisher.publish_and_wait("devices", "still here"));
    CHECK(publisher.connected());
  }
  REQUIRE(subscriber.wait_received(2));
  for (const auto& message : subscriber.received()) CHECK(message.payload == "still here");
  CHECK(broker.logs("client=gateway"));
  CHECK(broker.logs("mqtt.max_packet_bytes"));
  CHECK(broker.logs("the limit of topic 'small' is 1000"));

  wire::Client modern(broker.mqtt(), {.level = 5});
  CHECK(modern.publish({.topic = "small/x", .payload = std::string(2000, 'd'), .qos = 1}) == 0x97);
  modern.send(wire::packet(0x30, std::string(102'400, 'd')).substr(0, 100));
  CHECK(modern.expect_disconnect() == 0x95);
}
