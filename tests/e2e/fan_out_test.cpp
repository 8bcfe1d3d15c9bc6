// Braid, Apache-2.0.
//
// A few kilobytes of one client can mean seconds of work: many filters that match, many subscribers, a batch that
// inflates to gigabytes. The broker does it in short pieces, so nobody else waits for it.
#include <catch2/catch.hpp>

#include "e2e/support/broker.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/metrics.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/mqtt_wire.hpp"

using namespace braid::e2e;

namespace {

std::string publishes(const std::string& topic, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += encode(wire::Publish{.level = 4, .topic = topic, .payload = "x"});
  return all;
}

/// Another client is answered while the broker is at work.
void check_canary(const Broker& broker) {
  MqttClient canary(broker.mqtt());
  canary.subscribe("canary");
  REQUIRE(canary.publish_and_wait("canary", "x"));
  REQUIRE(canary.wait_received(1));
}

}  // namespace

TEST_CASE("a thousand publishes to 65,536 filters of one client hold up no loop") {
  Broker broker({"node.loops=1"});
  wire::Client subscriber(broker.mqtt(), wire::Connect{.level = 4});
  constexpr unsigned levels = 16;
  std::string topic = "t";
  for (unsigned level = 0; level < levels; ++level) topic += "/a";
  std::vector<wire::Filter> filters;
  for (unsigned mask = 0; mask < 1u << levels; ++mask) {
    auto& filter = filters.emplace_back(wire::Filter{"t", 0});
    for (unsigned level = 0; level < levels; ++level) filter.filter += mask >> level & 1 ? "/+" : "/a";
    if (filters.size() < 8192) continue;
    subscriber.send(wire::subscribe(4, subscriber.next_id(), filters));
    subscriber.expect(wire::SUBACK, 60000);
    filters.clear();
  }
  wire::Client publisher(broker.mqtt(), wire::Connect{.level = 4});
  publisher.send(publishes(topic, 1000));
  check_canary(broker);
  for (int i = 0; i < 1000; ++i) subscriber.expect(wire::PUBLISH, 60000);
  subscriber.drop();
  check_canary(broker);
}

TEST_CASE("sixty kilobytes of publishes for a thousand subscribers hold up no loop", "[timed]") {
  Broker broker({"node.loops=1"});
  std::vector<wire::Client> subscribers;
  for (int i = 0; i < 1000; ++i) {
    subscribers.emplace_back(broker.mqtt(), wire::Connect{.level = 4});
    subscribers.back().subscribe("t");
  }
  wire::Client publisher(broker.mqtt(), wire::Connect{.level = 4});
  publisher.send(publishes("t", 10'000));
  check_canary(broker);
  for (int i = 0; i < 1000; ++i) subscribers.back().expect(wire::PUBLISH, 60000);
  CHECK(long_handlers(broker) == "");
}

TEST_CASE("a batch that inflates to gigabytes holds up no loop, and subscribers get what comes behind it", "[timed]") {
  Broker broker({"node.loops=1"});
  broker.create_topic("t");
  MqttClient subscriber(broker.mqtt());
  subscriber.subscribe("t");
  {
    KafkaProducer producer(broker.bootstrap(), {{"compression.type", "zstd"}, {"message.max.bytes", "1000000000"}});
    producer.send("t", "t", std::string(500'000'000, 'x'));
    producer.send("t", "t", "small");
    REQUIRE(producer.flush());
    REQUIRE(producer.failed() == 0);
  }
  REQUIRE(subscriber.wait_received(1));
  CHECK(subscriber.received().front().payload == "small");
  CHECK(broker.logs("subscribers do not get the batch"));
  CHECK(long_handlers(broker) == "");
}

TEST_CASE("live messages reach subscribers on every one of a hundred loops") {
  Broker broker({"node.loops=100"});
  std::vector<wire::Client> subscribers;
  for (int i = 0; i < 300; ++i) {
    subscribers.emplace_back(broker.mqtt(), wire::Connect{.level = 4});
    subscribers.back().subscribe("lamp/#", 1);
  }
  // Connections are spread over the loops by chance: some are on loops beyond the first 64, publishers too.
  for (int i = 0; i < 10; ++i)
    wire::Client(broker.mqtt(), wire::Connect{}).publish({.topic = "lamp/1", .payload = "x", .qos = 1});
  for (auto& subscriber : subscribers)
    for (int i = 0; i < 10; ++i) REQUIRE(subscriber.expect_publish().topic == "lamp/1");
}
