// Braid, Apache-2.0.
//
// What the broker says of itself at /metrics, as Prometheus understands it.
#include "e2e/support/metrics.hpp"

#include <catch2/catch.hpp>
#include <chrono>
#include <fstream>

#include "e2e/support/amqp.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/mqtt_wire.hpp"
#include "e2e/support/ports.hpp"

using namespace braid::e2e;

TEST_CASE("metrics: loops say how long their turns and handlers took", "[timed]") {
  Broker broker;
  const std::string turns = "braid_loop_turn_seconds_count{clock=\"wall\"}";
  const double before = metric(broker, turns);
  MqttClient client(broker.mqtt());
  client.subscribe("a");
  CHECK(metric(broker, turns) > before);
  CHECK(long_handlers(broker) == "");
}

TEST_CASE("metrics: promtool finds nothing to say, and a real Prometheus takes what there is") {
  Broker broker;
  broker.create_topic("t");
  MqttClient client(broker.mqtt());
  client.subscribe("t/#");
  for (int i = 0; i < 5; ++i) REQUIRE(client.publish_and_wait("t/a", "x"));

  const auto checked = run("promtool check metrics", 30000, scrape(broker));
  CHECK(checked.exit_code == 0);
  CHECK(checked.out + checked.err == "");

  const std::string directory = temporary_directory();
  std::ofstream(directory + "/prometheus.yml")
      << "scrape_configs:\n- job_name: braid\n  scrape_interval: 200ms\n  scrape_timeout: 200ms\n"
         "  static_configs:\n  - targets: ['127.0.0.1:"
      << broker.http() << "']\n";
  const Ports ports;
  const std::string address = "127.0.0.1:" + std::to_string(ports[0]);
  const Background prometheus("exec prometheus --config.file=" + directory + "/prometheus.yml --storage.tsdb.path=" +
                              directory + "/data --web.listen-address=" + address + " --log.level=error");
  const auto value_of = [&](const std::string& query) {
    return run("curl -s http://" + address + "/api/v1/query --data-urlencode 'query=" + query + "'").out;
  };
  // Behind a scrape that took too long no series has a value.
  const auto says = [&](const std::string& query, const std::string& value) {
    return eventually([&] { return value_of(query).find(",\"" + value + "\"]") != std::string::npos; }, 30000);
  };
  CHECK(says("up", "1"));
  CHECK(says("braid_messages_received_total{protocol=\"mqtt\"}", "5"));
  CHECK(says("braid_topics - braid_topics", "0"));
}

TEST_CASE("metrics: what clients of each protocol did is what the figures say") {
  Broker broker;
  broker.create_topic("t");
  {
    MqttClient away(broker.mqtt(), {.client_id = "away", .clean = false, .session_expiry_s = 3600});
    away.subscribe("t/#");
    away.disconnect();
  }
  CHECK(eventually([&] { return metric(broker, "braid_mqtt_sessions_away") == 1; }));
  MqttClient device(broker.mqtt());
  REQUIRE(device.publish_and_wait("t/a", "1"));
  REQUIRE(device.publish_and_wait("t/a", "2"));
  KafkaProducer producer(broker.bootstrap());
  for (int i = 0; i < 3; ++i) producer.send("t", "t/b", std::to_string(i));
  REQUIRE(producer.flush());
  CHECK(metric(broker, "braid_messages_received_total{protocol=\"mqtt\"}") == 2);
  CHECK(metric(broker, "braid_messages_received_total{protocol=\"kafka\"}") == 3);
  CHECK(metric(broker, "braid_request_seconds_count{protocol=\"mqtt\",operation=\"publish\"}") == 2);
  CHECK(metric(broker, "braid_records_appended_total") == 5);
  CHECK(metric(broker, "braid_topics") == 2);  // and __consumer_offsets

  MqttClient back(broker.mqtt(), {.client_id = "away", .clean = false, .session_expiry_s = 3600});
  CHECK(back.wait_received(5));
  CHECK(eventually([&] { return metric(broker, "braid_mqtt_sessions_away") == 0; }));
  CHECK(metric(broker, "braid_messages_sent_total{protocol=\"mqtt\"}") == 5);
  REQUIRE(read_all(broker.bootstrap(), "t").size() == 5);
  CHECK(metric(broker, "braid_messages_sent_total{protocol=\"kafka\"}") == 5);

  AmqpClient service(broker.amqp());
  REQUIRE(service.declare("q"));
  REQUIRE(service.confirm_select());
  for (int i = 0; i < 4; ++i) REQUIRE((service.publish("", "q", "x") && service.wait_confirmed(i + 1)));
  REQUIRE((service.publish("", "nobody's", "x") && service.wait_confirmed(5)));
  const auto got = service.get("q");
  REQUIRE((got && service.nack(got->tag)));
  REQUIRE(service.consume("q"));
  for (int i = 0; i < 4; ++i) REQUIRE(service.next());
  CHECK(metric(broker, "braid_messages_received_total{protocol=\"amqp\"}") == 5);
  CHECK(metric(broker, "braid_messages_sent_total{protocol=\"amqp\"}") == 5);
  CHECK(metric(broker, "braid_messages_redelivered_total{protocol=\"amqp\"}") == 1);
  CHECK(metric(broker, "braid_messages_dropped_total{protocol=\"amqp\",reason=\"unroutable\"}") == 1);
  CHECK(metric(broker, "braid_request_seconds_count{protocol=\"amqp\",operation=\"publish\"}") == 4);
  CHECK(metric(broker, "braid_request_seconds_count{protocol=\"amqp\",operation=\"other\"}") >= 3);
  CHECK(metric(broker, "braid_delivery_seconds_count{protocol=\"amqp\"}") >= 1);

  const wire::Connect forgetful{.level = 4, .client_id = "forgetful", .clean = false};
  {
    wire::Client client(broker.mqtt(), forgetful);
    client.subscribe("t/c", 1);
    REQUIRE(device.publish_and_wait("t/c", "3"));
    client.expect_publish();
  }
  CHECK(wire::Client(broker.mqtt(), forgetful).expect_publish().dup);
  CHECK(metric(broker, "braid_messages_redelivered_total{protocol=\"mqtt\"}") == 1);
}

TEST_CASE("metrics: how far a group is behind, in records and in time") {
  Broker broker;
  broker.create_topic("t");
  const auto detail = [&](const std::string& query) {
    return run("curl -sg 'http://127.0.0.1:" + std::to_string(broker.http()) + "/metrics/detail?" + query + "'").out;
  };
  const auto now_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
          .count();
  KafkaProducer producer(broker.bootstrap());
  for (int i = 0; i < 10; ++i) {
    producer.send("t", "k", "v", {}, 0, {}, now_ms - 3600'000);
    REQUIRE(producer.flush());
  }
  {
    KafkaConsumer consumer(broker.bootstrap(), "g", {"t"},
                           {{"auto.offset.reset", "earliest"}, {"enable.auto.commit", "false"}});
    REQUIRE(consumer.take(10).size() == 10);
    REQUIRE(consumer.commit() == "");
  }
  const std::string of_group = "{group=\"g\",topic=\"t\",partition=\"0\"} ";
  CHECK(detail("group=g").find("braid_group_lag_records" + of_group + "0\n") != std::string::npos);
  CHECK(detail("group=g").find("braid_group_lag_seconds" + of_group + "0\n") != std::string::npos);
  for (int i = 0; i < 7; ++i) producer.send("t", "k", "v", {}, 0, {}, now_ms - 3600'000);
  REQUIRE(producer.flush());
  const std::string behind = detail("group=*");
  CHECK(behind.find("braid_group_lag_records" + of_group + "7\n") != std::string::npos);
  CHECK(behind.find("braid_group_lag_seconds" + of_group + "36") != std::string::npos);  // 3600 and a little
  CHECK(run("promtool check metrics", 30000, behind).exit_code == 0);
  CHECK(detail("topic=t").find("braid_partition_next_offset{topic=\"t\",partition=\"0\"} 17\n") != std::string::npos);
  CHECK(detail("group=h").find("has committed nothing") != std::string::npos);
}

TEST_CASE("metrics: a client of any protocol that breaks it is counted, and once") {
  Broker broker;
  const std::string errors = "braid_protocol_errors_total";
  const std::string auth("\xf0\x00", 2), type_0("\x00\x00", 2), rubbish(64, '\xff');
  double before = 0;
  for (const std::string& breach : {auth, type_0}) {
    wire::Client client(broker.mqtt(), wire::Connect{});
    client.send(breach);
    CHECK(client.expect_disconnect() >= 0x80);
    CHECK(metric(broker, errors) == ++before);
  }
  for (const std::uint16_t port : {broker.mqtt(), broker.kafka(), broker.amqp()}) {
    wire::Client client(port);
    client.send(rubbish);
    CHECK(eventually([&] { return metric(broker, errors) == before + 1; }));
    ++before;
  }
}
