// Braid, Apache-2.0.
//
// Clients that make the broker keep what they never take: they end, whatever else they send, the broker's memory stays
// within its budget, and who behaves notices nothing.
#include <sys/resource.h>

#include <catch2/catch.hpp>
#include <deque>
#include <fstream>

#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/mqtt_wire.hpp"

using namespace braid::e2e;

namespace {

constexpr const char* kStalled = "the peer did not read what was sent to it any more";

std::size_t status_kib(const Broker& broker, const std::string& name) {
  std::ifstream status("/proc/" + std::to_string(broker.pid()) + "/status");
  for (std::string line; std::getline(status, line);)
    if (line.starts_with(name)) return std::stoul(line.substr(name.size()));
  return 0;
}
std::size_t resident_kib(const Broker& broker) {
  return status_kib(broker, "RssAnon:");
}

/// A client that behaves: it gets what it publishes, whatever others do.
class Canary {
 public:
  explicit Canary(const Broker& broker) : client_(broker.mqtt()) { client_.subscribe("canary", 1); }
  void check() {
    REQUIRE(client_.publish_and_wait("canary", "sings"));
    REQUIRE(client_.wait_received(++sung_));
  }

 private:
  MqttClient client_;
  std::size_t sung_ = 0;
};

}  // namespace

TEST_CASE("a client that stops reading is closed though it sends its heartbeats, over MQTT and over Kafka") {
  Broker broker({"limits.send_timeout=1s"});
  Canary canary(broker);
  {
    wire::Client silent(broker.mqtt(), {.client_id = "silent"});
    silent.subscribe("large/#");
    MqttClient publisher(broker.mqtt());
    for (int i = 0; i < 10; ++i) REQUIRE(publisher.publish_and_wait("large/x", std::string(2'000'000, 'x')));
    CHECK(eventually([&] {
      silent.send(wire::pingreq());
      return broker.logs(kStalled, 100);
    }));
  }
  broker.restart();
  {
    // ApiVersions, over and over, without a look at the answers.
    const std::string request("\x00\x00\x00\x0a\x00\x12\x00\x00\x00\x00\x00\x01\xff\xff", 14);
    std::string many;
    for (int i = 0; i < 10'000; ++i) many += request;
    RawConnection silent(broker.kafka());
    const auto lines = [&] {
      const auto log = broker.log();
      std::size_t found = 0;
      for (auto at = log.find(kStalled); at != std::string::npos; at = log.find(kStalled, at + 1)) ++found;
      return found;
    };
    CHECK(eventually(
        [&] {
          silent.send_for(many, 50);
          return lines() == 2;
        },
        30000));
  }
  Canary(broker).check();
}

TEST_CASE("subscribers that read or acknowledge nothing do not take more memory than the budget") {
  Broker broker({"limits.memory_budget_bytes=64MiB", "limits.send_timeout=1h"});
  Canary canary(broker);
  canary.check();
  const auto before = resident_kib(broker);
  constexpr std::size_t allowed = (64 + 50) * 1024;
  MqttClient publisher(broker.mqtt());

  SECTION("they do not read") {
    std::deque<wire::Client> silent;
    for (int i = 0; i < 10; ++i)
      silent.emplace_back(broker.mqtt(), wire::Connect{}).subscribe("own/" + std::to_string(i));
    for (int round = 0; round < 20; ++round) {
      for (int i = 0; i < 10; ++i)
        REQUIRE(publisher.publish_and_wait("own/" + std::to_string(i), std::string(1'000'000, 'x')));
      canary.check();
      CHECK(resident_kib(broker) < before + allowed);
    }
  }
  SECTION("they acknowledge nothing, and each byte for them came in a batch of its own") {
    std::deque<wire::Client> silent;
    for (int i = 0; i < 10; ++i)
      silent
          .emplace_back(broker.mqtt(), wire::Connect{.client_id = "silent" + std::to_string(i),
                                                     .properties = wire::property(wire::session_expiry, 1000u) +
                                                                   wire::property(wire::receive_maximum, 65535u)})
          .subscribe("byte/" + std::to_string(i), 1);
    MqttClient other(broker.mqtt());
    other.subscribe("bulk", 0);
    wire::Client writer(broker.mqtt(), {});
    for (int i = 0; i < 5000; ++i) {
      writer.send(wire::encode(wire::Publish{
                      .topic = "byte/" + std::to_string(i % 10), .payload = "1", .qos = 1, .id = writer.next_id()}) +
                  wire::encode(wire::Publish{.topic = "bulk", .payload = std::string(60'000, 'x')}));
      writer.expect(wire::PUBACK);
    }
    canary.check();
    CHECK(resident_kib(broker) < before + allowed);
    std::size_t got = 0;  // nobody had to go
    CHECK(eventually([&] { return (got += silent.front().ping().size()) == 500; }));
  }
  const std::string text(60'000, 'w');
  SECTION("they have wills without end") {
    std::deque<wire::Client> greedy;
    for (int i = 0; i < 1000; ++i) {
      auto& client = greedy.emplace_back(broker.mqtt());
      client.send(wire::encode(wire::Connect{.will = wire::Will{.payload = text}}));
      const auto reason = client.expect_connack().reason;
      REQUIRE((reason == 0 || reason == 0x97));
    }
    canary.check();
    CHECK(broker.logs("this client uses more than others"));
    CHECK(resident_kib(broker) < before + allowed);
  }
  SECTION("they have filters without end") {
    wire::Client client(broker.mqtt(), {});
    for (unsigned i = 1; i <= 2000; ++i) client.send(wire::subscribe(5, i, {{std::to_string(i) + "/" + text}}));
    CHECK(eventually([&] {
      canary.check();
      return broker.logs("this client uses more than others", 100);
    }));
    CHECK(resident_kib(broker) < before + allowed);
  }
  canary.check();
}

#ifndef __SANITIZE_ADDRESS__  // which has taken its address space before any limit is set
TEST_CASE("when the system has no more memory connections end, not the broker") {
  Broker broker({"limits.memory_budget_bytes=4GiB"});
  Canary canary(broker);
  // As if the machine were full: what the broker has now and a little more.
  const rlim_t most = (status_kib(broker, "VmSize:") + 150 * 1024) * 1024;
  const rlimit limit{most, most};
  REQUIRE(::prlimit(broker.pid(), RLIMIT_AS, &limit, nullptr) == 0);
  std::deque<wire::Client> silent;
  for (int i = 0; i < 10; ++i)
    silent.emplace_back(broker.mqtt(), wire::Connect{}).subscribe("own/" + std::to_string(i));
  MqttClient publisher(broker.mqtt());
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 10; ++i) publisher.publish("own/" + std::to_string(i), std::string(1'000'000, 'x'), 0);
    canary.check();
  }
  CHECK(broker.logs("memory budget exceeded, and this peer"));
  CHECK(broker.running());
}

#ifndef __SANITIZE_THREAD__
TEST_CASE("work on another thread that finds no memory fails, not the broker") {
  Broker broker({"limits.memory_budget_bytes=4GiB", "node.loops=1"});
  broker.create_topic("t", 1, {"max.message.bytes=16000000"});
  broker.create_topic("keys", 1, {"max.message.bytes=16000000", "cleanup.policy=compact", "segment.ms=1"});
  const auto allow = [&](rlim_t bytes) {
    const rlimit limit{bytes, RLIM_INFINITY};
    REQUIRE(::prlimit(broker.pid(), RLIMIT_DATA, &limit, nullptr) == 0);
  };
  const auto run_short = [&] { allow((status_kib(broker, "VmData:") + 40 * 1024) * 1024); };
  const std::string kcat = "kcat -b " + broker.bootstrap();
  // One batch that inflates to a hundred megabytes.
  const std::string produce = "head -c 100000000 /dev/zero | base64 -w 1000000 | head -100 | " + kcat +
                              " -P -z gzip -X message.max.bytes=200000000 -X batch.size=200000000"
                              " -X batch.num.messages=100 -X linger.ms=20000 -X message.timeout.ms=60000 -t ";
  const std::string failed = "not enough memory for a message";
  SECTION("a search by time can be asked for again") {
    REQUIRE(run(produce + "t").exit_code == 0);
    run_short();
    CHECK(run(kcat + " -Q -t t:0:1").out != "t [0] offset 0\n");
    allow(RLIM_INFINITY);
    CHECK(run(kcat + " -Q -t t:0:1").out == "t [0] offset 0\n");
  }
  SECTION("a subscriber gets its messages later") {
    MqttClient subscriber(broker.mqtt());
    subscriber.subscribe("t", 0);
    run_short();
    REQUIRE(run(produce + "t").exit_code == 0);
    REQUIRE(broker.logs("not enough memory to decompress a batch"));
    allow(RLIM_INFINITY);
    CHECK(subscriber.wait_received(1, 30'000));
  }
  SECTION("a producer whose keys have to be looked at loses its connection") {
    run_short();
    KafkaProducer producer(broker.bootstrap(), {{"compression.type", "gzip"}, {"message.max.bytes", "200000000"}});
    producer.send("keys", "key", std::string(100'000'000, 'x'));
    CHECK(broker.logs(failed, 30'000));
  }
  SECTION("so does who sends long JSON") {
    std::string zeros = "[0";
    for (int i = 0; i < 4'000'000; ++i) zeros += ",0";
    run_short();
    run("curl -H 'Content-Type: application/json' --data-binary @- http://127.0.0.1:" + std::to_string(broker.http()) +
            "/api/definitions",
        30'000, zeros + "]");
    CHECK(broker.logs(failed));
  }
  CHECK(broker.running());
}
#endif
#endif
