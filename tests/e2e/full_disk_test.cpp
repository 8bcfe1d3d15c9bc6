// Braid, Apache-2.0.
//
// A disk that is full, by Braid's own publishers and by other programs: a state that is entered and left, with nothing
// lost that was acknowledged.
#include <algorithm>
#include <catch2/catch.hpp>
#include <set>

#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/volume.hpp"

using namespace braid::e2e;

namespace {

CommandResult braid_command(const Broker& broker, const std::string& words) {
  return run(std::string(BRAID_BINARY) + " " + words + " --broker 127.0.0.1:" + std::to_string(broker.http()));
}

/// Sends until the broker says that it has too little room. What was acknowledged is noted as it comes, and what waits
/// for it is little, so that it fits when there is room again.
void fill(KafkaProducer& producer, const std::string& topic, std::set<std::string>& acknowledged) {
  const std::string filling(20'000, 'x');
  for (std::size_t i = 0; producer.throttled_ms() == 0; ++i) {
    REQUIRE(i < 20'000);
    const std::string key = topic + " " + std::to_string(i);
    producer.send(topic, key, filling, [&acknowledged, key](const std::string& error, auto, auto) {
      if (error.empty()) acknowledged.insert(key);
    });
    producer.poll(i % 20 == 0 ? 5 : 0);
    while (i + 1 - acknowledged.size() - producer.failed() > 100 && producer.throttled_ms() == 0) producer.poll(5);
  }
}

std::set<std::string> keys_in(const Broker& broker, const std::string& topic) {
  std::set<std::string> keys;
  for (const auto& message : read_all(broker.bootstrap(), topic)) keys.insert(message.key.value_or(""));
  return keys;
}

}  // namespace

TEST_CASE("publishers of all protocols wait while the disk is full, and go on when there is room") {
  Broker broker({}, {.volume_bytes = 120u << 20});
  broker.create_topic("orders");
  broker.create_topic("old");
  MqttOptions away{.client_id = "away", .clean = false, .session_expiry_s = 3600};
  {
    MqttClient subscriber(broker.mqtt(), away);
    subscriber.subscribe("alarm/#");
  }
  std::set<std::string> acknowledged;
  KafkaProducer producer(broker.bootstrap(), {{"enable.idempotence", "true"}, {"message.timeout.ms", "300000"}});
  fill(producer, "orders", acknowledged);
  REQUIRE(broker.logs("publishers are blocked"));
  CHECK(acknowledged.size() > 500);

  // Publishers wait, and their connections live on; everybody else goes on.
  MqttClient device(broker.mqtt(), {.keep_alive_s = 5});
  const int alarm = device.publish("alarm/fire", "fire");
  const int state = device.publish("alarm/state", "burning", 1, true);
  KafkaConsumer consumer(broker.bootstrap(), "readers", {"orders"}, {{"auto.offset.reset", "earliest"}});
  CHECK(consumer.take(100).size() == 100);
  CHECK(consumer.commit() == "");
  const auto health = braid_command(broker, "health");
  CHECK(health.exit_code == 3);
  CHECK_THAT(health.err, Catch::Contains("limits.disk_free_bytes"));

  // Another program takes the rest.
  broker.volume().fill();
  CHECK(consumer.take(100).size() == 100);
  CHECK(eventually([&] { return consumer.commit().empty(); }));
  CHECK(eventually([&] { return braid_command(broker, "topic delete old").exit_code == 0; }));
  CHECK_FALSE(device.is_acknowledged(alarm));
  CHECK_FALSE(device.is_acknowledged(state));
  CHECK(device.connected());

  broker.volume().clear();
  CHECK(producer.flush(60'000));
  CHECK(producer.failed() == 0);
  CHECK(device.wait_acknowledged(2));
  CHECK(keys_in(broker, "orders") == acknowledged);
  const MqttClient subscriber(broker.mqtt(), away);
  CHECK(subscriber.wait_received(2));
}

TEST_CASE("a broker starts on a disk without a byte of room, with all that was acknowledged") {
  Broker broker({}, {.volume_bytes = 120u << 20});
  broker.create_topic("orders");
  std::set<std::string> acknowledged;
  {
    KafkaProducer producer(broker.bootstrap(), {{"message.timeout.ms", "2000"}});
    fill(producer, "orders", acknowledged);
    producer.flush();
  }
  broker.kill();
  broker.volume().fill();
  broker.start();
  const std::set<std::string> there = keys_in(broker, "orders");
  CHECK(std::includes(there.begin(), there.end(), acknowledged.begin(), acknowledged.end()));
  CHECK(braid_command(broker, "topic delete orders").exit_code == 0);
  broker.volume().clear();
  MqttClient device(broker.mqtt());
  CHECK(device.publish_and_wait("lamp/1", "on", 1, true));
}

TEST_CASE("a broker that is started again and again lets no publisher at its reserve") {
  Broker broker({}, {.volume_bytes = 120u << 20});
  broker.create_topic("orders");
  std::set<std::string> acknowledged;
  {
    KafkaProducer producer(broker.bootstrap(), {{"message.timeout.ms", "2000"}});
    fill(producer, "orders", acknowledged);
    producer.flush();
  }
  // As full as it can be while a start needs no help.
  broker.volume().fill(broker.volume().left_bytes() - (2u << 20));
  const auto left = broker.volume().left_bytes();
  for (int i = 0; i < 2; ++i) broker.restart();
  CHECK(broker.volume().left_bytes() < left + (2u << 20));
  broker.kill();
  broker.start();
  MqttClient device(broker.mqtt());
  CHECK_FALSE(device.publish_and_wait("orders/1", "x", 1, false, {}, 1500));
  CHECK(device.connected());
}

TEST_CASE("deleting a topic makes room on a disk that is full of it") {
  Broker broker({}, {.volume_bytes = 120u << 20});
  broker.create_topic("logs");
  broker.create_topic("orders");
  std::set<std::string> acknowledged;
  KafkaProducer producer(broker.bootstrap(), {{"message.timeout.ms", "300000"}});
  producer.send("orders", "first", "first");
  REQUIRE(producer.flush());
  {
    KafkaProducer logger(broker.bootstrap(), {{"message.timeout.ms", "1000"}});
    fill(logger, "logs", acknowledged);
    logger.flush();
  }
  MqttClient device(broker.mqtt());
  const int waiting = device.publish("lamp/1", "on", 1, true);
  producer.send("orders", "second", "second");
  CHECK_FALSE(producer.flush(1500));
  CHECK_FALSE(device.is_acknowledged(waiting));
  CHECK(braid_command(broker, "topic delete logs").exit_code == 0);
  CHECK(producer.flush(60'000));
  CHECK(device.wait_acknowledged(1));
  CHECK(keys_in(broker, "orders") == std::set<std::string>{"first", "second"});
}

TEST_CASE("a retained message that the disk refused is not shown, and the one before it is") {
  // Without a limit publishers do not wait: the disk is simply full.
  Broker broker({"limits.disk_free_bytes=off"}, {.volume_bytes = 24u << 20});
  MqttClient device(broker.mqtt());
  REQUIRE(device.publish_and_wait("lamp/1", "on", 1, true));
  broker.volume().fill();
  const std::string padding(200'000, 'x');
  int last = 0;
  for (int i = 1; i < 200; ++i) {
    if (!device.publish_and_wait("lamp/2", std::to_string(i) + padding, 1, true, {}, 3000)) break;
    last = i;
  }
  CHECK(last < 199);
  CHECK_FALSE(device.publish_and_wait("lamp/1", "off" + padding, 1, true, {}, 3000));

  MqttClient subscriber(broker.mqtt());
  subscriber.subscribe("lamp/#");
  const std::size_t expected = last > 0 ? 2 : 1;
  REQUIRE(subscriber.wait_received(expected));
  for (const auto& message : subscriber.received())
    CHECK(message.payload.substr(0, 3) ==
          (message.topic == "lamp/1" ? "on" : (std::to_string(last) + padding).substr(0, 3)));
  CHECK(subscriber.received().size() == expected);
}
