// Braid, Apache-2.0.
//
// One data directory on machines with more and with fewer cores: topics, queues, committed offsets, MQTT sessions and
// retained messages are there after each move, in their order, and go on from where they were.
#include <catch2/catch.hpp>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "e2e/support/amqp.hpp"
#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/metrics.hpp"
#include "e2e/support/mqtt.hpp"

using namespace braid::e2e;

namespace {

constexpr int kPartitions = 12, kQueues = 20, kSessions = 20, kMessages = 30;

std::string queue_name(int number) {
  return "queue-" + std::to_string(number);
}

/// In each partition the values that were acknowledged, in order.
using Log = std::map<std::int32_t, std::vector<std::string>>;

void produce(const Broker& broker, int round, Log& log) {
  KafkaProducer producer(broker.bootstrap());
  for (int i = 0; i < kMessages * kPartitions; ++i) {
    const std::string value = std::to_string(round) + "-" + std::to_string(i);
    producer.send(
        "t", std::nullopt, value,
        [&log, value](const std::string& error, std::int32_t partition, auto) {
          if (error.empty()) log[partition].push_back(value);
        },
        i % kPartitions);
  }
  REQUIRE(producer.flush());
  REQUIRE(producer.failed() == 0);
}

/// One message to all queues at once, and one to each of them.
void publish(const Broker& broker, int round) {
  AmqpClient client(broker.amqp());
  REQUIRE(client.connected());
  REQUIRE(client.confirm_select());
  REQUIRE(client.publish("all", "", std::to_string(round) + " for all", {.persistent = true}));
  for (int i = 0; i < kQueues; ++i)
    REQUIRE(
        client.publish("", queue_name(i), std::to_string(round) + " for " + std::to_string(i), {.persistent = true}));
  REQUIRE(client.wait_confirmed(kQueues + 1));
  REQUIRE(client.close());
}

/// Takes the first of the two messages of each queue, and looks at all that is there.
void check_queues(const Broker& broker, int round) {
  AmqpClient client(broker.amqp());
  REQUIRE(client.connected());
  for (int i = 0; i < kQueues; ++i) {
    INFO(queue_name(i));
    const auto first = client.get(queue_name(i));
    REQUIRE(first);
    CHECK(first->body == (round == 0 ? "0 for all" : std::to_string(round - 1) + " for " + std::to_string(i)));
    CHECK(first->left == (round == 0 ? 1u : 2u));
    REQUIRE(client.ack(first->tag));
    if (round == 0) continue;
    const auto second = client.get(queue_name(i));
    REQUIRE(second);
    CHECK(second->body == std::to_string(round) + " for all");
    REQUIRE(client.ack(second->tag));
  }
  REQUIRE(client.close());
}

MqttOptions session(int number) {
  return {.client_id = "session-" + std::to_string(number), .clean = false, .session_expiry_s = 1000};
}

/// One message for all sessions, whose clients are away, and one for each of them.
void publish_to_sessions(const Broker& broker, int round) {
  MqttClient client(broker.mqtt());
  REQUIRE(client.publish_and_wait("all/x", std::to_string(round) + " for all", 2));
  for (int i = 0; i < kSessions; ++i)
    REQUIRE(client.publish_and_wait("one/" + std::to_string(i), std::to_string(round)));
  for (int i = 0; i < kSessions; ++i)
    REQUIRE(client.publish_and_wait("kept/" + std::to_string(i), std::to_string(round), 1, true));
}

std::vector<std::string> payloads_of(const MqttClient& client, const std::string& topic) {
  std::vector<std::string> payloads;
  for (const MqttMessage& message : client.received())
    if (message.topic == topic) payloads.push_back(message.payload);
  return payloads;
}

/// Every other client comes for what waits, so that others have that of two rounds.
void check_sessions(const Broker& broker, int round) {
  for (int i = 0; i < kSessions; ++i) {
    INFO("session " << i);
    if (i % 2 != round % 2) continue;
    MqttClient client(broker.mqtt(), session(i));
    REQUIRE(client.session_present());
    std::vector<std::string> for_all, for_one;  // MQTT promises the order of each topic
    for (int from = std::max(0, round - 1); from <= round; ++from) {
      for_all.push_back(std::to_string(from) + " for all");
      for_one.push_back(std::to_string(from));
    }
    REQUIRE(client.wait_received(2 * for_all.size()));
    CHECK(payloads_of(client, "all/x") == for_all);
    CHECK(payloads_of(client, "one/" + std::to_string(i)) == for_one);
    client.disconnect();
  }
  MqttClient client(broker.mqtt());
  client.subscribe("kept/#");
  REQUIRE(client.wait_received(kSessions));
  for (const MqttMessage& message : client.received()) CHECK(message.payload == std::to_string(round));
}

}  // namespace

TEST_CASE("a data directory starts with 1, 2 and 5 loops in turn, and everything in it is there and in order") {
  Broker broker({"node.loops=2"});
  broker.create_topic("t", kPartitions);
  {
    AmqpClient client(broker.amqp());
    REQUIRE(client.declare_exchange("all", "fanout", {.durable = true}));
    for (int i = 0; i < kQueues; ++i) {
      REQUIRE(client.declare(queue_name(i), {.durable = true}));
      REQUIRE(client.bind(queue_name(i), "all"));
    }
    REQUIRE(client.close());
  }
  for (int i = 0; i < kSessions; ++i) {
    MqttClient client(broker.mqtt(), session(i));
    client.subscribe("all/#", 2);
    client.subscribe("one/" + std::to_string(i), 1);
    client.disconnect();
  }
  Log log;
  int round = 0;
  for (const char* loops : {"1", "2", "5", "1", "5"}) {
    CAPTURE(round, loops);
    produce(broker, round, log);
    publish(broker, round);
    publish_to_sessions(broker, round);
    {
      // Whoever reads on gets what came since, and nothing twice.
      KafkaConsumer consumer(broker.bootstrap(), "readers", {"t"}, {{"auto.offset.reset", "earliest"}});
      const auto read = consumer.take(kMessages * kPartitions);
      CHECK(read.size() == kMessages * kPartitions);
      for (const KafkaMessage& message : read) CHECK(message.value->starts_with(std::to_string(round) + "-"));
      CHECK(consumer.commit() == "");
      consumer.close();
    }
    if (round % 2 == 0)
      broker.kill();
    else
      CHECK(broker.stop() == 0);
    broker.change(std::string("node.loops=") + loops);
    broker.start();
    Log found;
    for (const KafkaMessage& message : read_all(broker.bootstrap(), "t"))
      found[message.partition].push_back(*message.value);
    CHECK(found == log);
    check_queues(broker, round);
    check_sessions(broker, round);
    ++round;
  }
}

TEST_CASE("a data directory that was put together from several copies is refused, and says what to do") {
  Broker broker({"node.loops=2"});
  broker.create_topic("t", 2);
  KafkaProducer producer(broker.bootstrap());
  for (int partition = 0; partition < 2; ++partition) producer.send("t", std::nullopt, "value", {}, partition);
  REQUIRE(producer.flush());
  REQUIRE(broker.stop() == 0);
  const std::filesystem::path journals = broker.directory() + "/data/journal";
  std::filesystem::copy(journals / "0", journals / "2");
  CHECK_THROWS_WITH(broker.start(),
                    Catch::Contains("hold records of shard") && Catch::Contains("restore the whole data directory"));
  std::filesystem::remove_all(journals / "2");
  broker.start();
  CHECK(read_all(broker.bootstrap(), "t").size() == 2);
}

TEST_CASE("the journals of another broker are refused, though its topics are the same") {
  Broker one({"node.loops=1"}), other({"node.loops=1"});
  for (Broker* broker : {&one, &other}) {
    broker->create_topic("t", 1);
    KafkaProducer producer(broker->bootstrap());
    producer.send("t", std::nullopt, "value", {}, 0);
    REQUIRE(producer.flush());
    REQUIRE(broker->stop() == 0);
  }
  std::filesystem::remove_all(one.directory() + "/data/journal");
  std::filesystem::rename(other.directory() + "/data/journal", one.directory() + "/data/journal");
  CHECK_THROWS_WITH(one.start(), Catch::Contains("written by another broker"));
}

TEST_CASE("a stop in order ends no session of a connected client, however few are kept without theirs") {
  Broker broker({"node.loops=2", "mqtt.max_offline_sessions=1"});
  {
    MqttClient first(broker.mqtt(), session(0)), second(broker.mqtt(), session(1)), third(broker.mqtt(), session(2));
    REQUIRE(broker.stop() == 0);
  }
  broker.start();
  for (int i = 0; i < 3; ++i) CHECK(MqttClient(broker.mqtt(), session(i)).session_present());
}

TEST_CASE("clients that are not back yet behind a start cost nobody the session who comes and goes") {
  Broker broker({"node.loops=2", "mqtt.max_offline_sessions=1"});
  {
    MqttClient first(broker.mqtt(), session(0)), second(broker.mqtt(), session(1)), third(broker.mqtt(), session(2));
    broker.kill();
  }
  broker.start();
  for (const int i : {0, 3}) MqttClient(broker.mqtt(), session(i)).disconnect();
  REQUIRE(eventually([&] { return metric(broker, "braid_mqtt_sessions_away") == 4; }));
  MqttClient(broker.mqtt(), session(4)).disconnect();
  REQUIRE(eventually([&] { return metric(broker, "braid_mqtt_sessions_dropped_total") == 1; }));
  for (int i = 0; i <= 4; ++i) CHECK(MqttClient(broker.mqtt(), session(i)).session_present() == (i < 4));
}

TEST_CASE("as many sessions are kept without their client as the limit says, whichever loops they are on") {
  constexpr int kLimit = 10;
  Broker broker({"node.loops=10", "mqtt.max_offline_sessions=" + std::to_string(kLimit)});
  for (int i = 0; i < kLimit; ++i) MqttClient(broker.mqtt(), session(i)).disconnect();
  REQUIRE(eventually([&] { return metric(broker, "braid_mqtt_sessions_away") == kLimit; }));
  MqttClient(broker.mqtt(), session(kLimit)).disconnect();
  REQUIRE(eventually([&] { return metric(broker, "braid_mqtt_sessions_dropped_total") == 1; }));
  for (int i = 0; i <= kLimit; ++i) CHECK(MqttClient(broker.mqtt(), session(i)).session_present() == (i < kLimit));
}
