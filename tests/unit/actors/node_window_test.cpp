// Braid, Apache-2.0.
//
// What all publishers together have on their way is within the node's window, whatever their protocol.
#include "actors/node/node.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"
#include "unit/actors/amqp10_client.hpp"
#include "unit/actors/amqp_sim.hpp"
#include "unit/actors/mqtt_sim.hpp"

namespace braid::test {

namespace {

/// Its disk is so small that the window takes 70 messages at most.
struct SmallWindow : KafkaWorld {
  static constexpr std::uint32_t kMessages = 120;

  SmallWindow() : KafkaWorld(settle, test_seed()) {
    create_topic("t");
    machine().disk().limit_bytes(machine().disk().used_bytes() + (12u << 20));
    world().run_for(3000);
  }
  static void settle(Settings& with) {
    with.limits.disk_free_bytes = 1u << 20;
    with.amqp_protocol.bare_addresses = true;
  }

  std::uint64_t taken(std::uint64_t LoopMetrics::*count) {
    return node().services(0).metrics.*count + node().services(1).metrics.*count;
  }
  /// While the disk hangs.
  void check_that_it_waits(std::uint64_t LoopMetrics::*count, const std::function<void(std::uint32_t)>& publish) {
    const std::uint64_t before = taken(count);
    hang_disk(machine(), true);
    for (std::uint32_t i = 0; i < kMessages; ++i) publish(i), world().run_for(50);
    CHECK(taken(count) - before > 20);
    CHECK(taken(count) - before < 80);
    check_that_little_is_read_on();
    hang_disk(machine(), false);
    CHECK(world().run_until([&] { return taken(count) - before >= kMessages; }, 30'000));
  }
  void check_that_little_is_read_on() {
    const std::uint64_t before = taken(&LoopMetrics::kafka_requests);
    KafkaClient& modest = client();
    for (int i = 0; i < 3; ++i) modest.send(produce_to("t", 0, make_batch({body})), 7), world().run_for(200);
    CHECK(taken(&LoopMetrics::kafka_requests) - before == 3);
  }

  const std::string body = std::string(60'000, 'x');
  Loop& clients = world().add_node("clients").loop();
};

}  // namespace

TEST_CASE_METHOD(SmallWindow, "past the node's window producers of Kafka wait, though each has less") {
  KafkaClient* const producers[] = {&client(), &client(), &client()};
  check_that_it_waits(&LoopMetrics::kafka_requests,
                      [&](std::uint32_t i) { producers[i % 3]->send(produce_to("t", 0, make_batch({body})), 7); });
}

TEST_CASE_METHOD(SmallWindow, "past the node's window a publisher of MQTT waits") {
  MqttSim publisher(world(), clients);
  publisher.connect({.client_id = "p"});
  check_that_it_waits(&LoopMetrics::mqtt_published, [&](std::uint32_t) { publisher.publish("t/x", body); });
  publisher.drop();
  world().run_for(100);
}

TEST_CASE_METHOD(SmallWindow, "past the node's window a publisher of AMQP 0-9-1 waits") {
  AmqpSim publisher(world(), clients);
  publisher.declare();
  check_that_it_waits(&LoopMetrics::amqp_published, [&](std::uint32_t) { publisher.publish(1, 1, Bytes::copy(body)); });
}

TEST_CASE_METHOD(SmallWindow, "past the node's window a sender of AMQP 1.0 waits") {
  ResumingClient sender(world(), clients);
  sender.attach(false);
  REQUIRE(sender.hears(amqp10::Descriptor::flow));
  const std::string durable = std::string("\0\x53\x70\xc0\2\1\x41\0\x53\x75\xb0\0\0\xea\x60", 15) + body;
  check_that_it_waits(&LoopMetrics::amqp_published, [&](std::uint32_t i) {
    amqp10::Transfer transfer;
    transfer.delivery_id = i;
    transfer.tag = "tag";
    transfer.settled = true;
    sender.say(transfer, durable);
  });
}

}  // namespace braid::test
