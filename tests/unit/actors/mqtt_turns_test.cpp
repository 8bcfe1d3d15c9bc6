// Braid, Apache-2.0.
//
// What one client has made large (subscriptions, retained messages, messages in flight) is never walked over in one go:
// no handler takes more than ten milliseconds of the processor.
#include <map>

#include "mqtt_world.hpp"
#include "support/seed.hpp"
#include "turns.hpp"

namespace braid::test {
namespace {

void allow_many(Settings& settings) {
  settings.loops = 1;
  settings.mqtt_protocol.max_subscriptions = 65536;
  settings.mqtt_protocol.receive_maximum = 65535;
  settings.mqtt_protocol.queue_memory_bytes = 64 << 20;
  settings.limits.max_send_buffer_bytes = 64 << 20;
}

/// One SUBSCRIBE with so many filters.
Bytes subscribe_to(std::size_t first, std::size_t count) {
  ByteWriter list, out;
  for (std::size_t i = first; i < first + count; ++i)
    mqtt::append_request(list, "f/" + std::to_string(i), mqtt::SubscriptionOptions::from(1));
  mqtt::Subscribe packet;
  packet.packet_id = PacketId{7};
  packet.requests = mqtt::RequestList<mqtt::SubscriptionRequest>(list.view(), count, 128);
  mqtt::encode(out, mqtt::ProtocolLevel::v5, packet);
  return out.finish();
}

/// And one UNSUBSCRIBE.
Bytes unsubscribe_from(std::size_t first, std::size_t count) {
  ByteWriter list, out;
  for (std::size_t i = first; i < first + count; ++i) mqtt::append_request(list, "f/" + std::to_string(i));
  mqtt::Unsubscribe packet;
  packet.packet_id = PacketId{8};
  packet.requests = mqtt::RequestList<mqtt::UnsubscriptionRequest>(list.view(), count, 128);
  mqtt::encode(out, mqtt::ProtocolLevel::v5, packet);
  return out.finish();
}

}  // namespace

TEST_CASE("reads full of retained messages hold up nobody, and each comes once", "[timed]") {
  MqttWorld world(test_seed(), allow_many, 64 << 10);
  auto& publisher = world.client({.client_id = "p"});
  auto& before = world.client({.client_id = "before"});
  REQUIRE(before.subscribe("r/#", 0) == 0);
  watch_turns(world.machine());
  constexpr std::size_t writes = 10, in_write = 4000;
  for (std::size_t write = 0; write < writes; ++write) {
    MqttPackets out;
    for (std::size_t i = 0; i < in_write; ++i) out.publish("r/" + std::to_string(write * in_write + i), "x", 0, true);
    publisher.write(out.finish());
  }
  world.run_for(1);
  auto& meanwhile = world.client({.client_id = "meanwhile"});
  REQUIRE(meanwhile.subscribe("r/#", 0) == 0);
  for (auto* subscriber : {&before, &meanwhile}) {
    REQUIRE(subscriber->wait_received(writes * in_write, 600'000));
    world.run_for(100);
    std::map<std::string, int> times;
    for (const auto& one : subscriber->received) ++times[one.topic];
    CHECK(times.size() == writes * in_write);
    CHECK(subscriber->received.size() == writes * in_write);
  }
  check_turns(world.machine());
}

TEST_CASE("a client subscribes to very much in one packet, and goes, without holding up anybody", "[timed]") {
  MqttWorld world(test_seed(), allow_many, 64 << 10);
  const std::uint32_t expiry_s = GENERATE(0, 60);
  CAPTURE(expiry_s);
  auto& client = world.client({.client_id = "c", .clean = false, .expiry_s = expiry_s});
  constexpr std::size_t filters = 65536, in_packet = 8192;
  watch_turns(world.machine());
  for (std::size_t first = 0; first < filters; first += in_packet) client.write(subscribe_to(first, in_packet));
  REQUIRE(client.wait([&] { return client.subacks.size() == filters; }, 600'000));
  check_turns(world.machine());
  const auto& subscriptions = world.node().services(0).metrics.mqtt_subscriptions;
  CHECK(subscriptions == filters);
  SECTION("filter by filter") {
    for (std::size_t first = 0; first < filters; first += in_packet) client.write(unsubscribe_from(first, in_packet));
    REQUIRE(client.wait([&] { return client.unsubacks == filters / in_packet; }, 600'000));
    CHECK(subscriptions == 0);
    check_turns(world.machine());
  }
  SECTION("for good") {
    client.disconnect();
    if (expiry_s != 0) world.run_for(expiry_s * 1000 + 1000);
    REQUIRE(client.wait([&] { return subscriptions == 0; }));
    check_turns(world.machine());
  }
  SECTION("and comes again") {
    auto& again = world.client({.client_id = "c", .clean = false, .expiry_s = expiry_s});
    CHECK(again.session_present == (expiry_s != 0));
    REQUIRE(client.wait([&] { return subscriptions == (expiry_s != 0 ? filters : 0); }));
    check_turns(world.machine());
    auto& anew = world.client({.client_id = "c", .clean = true});
    REQUIRE(anew.wait([&] { return subscriptions == 0; }));
    check_turns(world.machine());
  }
}

TEST_CASE("sessions of one shard that end together share entries, unless each is much work for a handler", "[timed]") {
  MqttWorld world(test_seed(), allow_many, 64 << 10);
  const std::size_t sessions = 50, filters = GENERATE(1, 1000);
  CAPTURE(filters);
  for (std::size_t i = 0, made = 0; made < sessions; ++i) {
    if (mqtt::client_shard(world.node().services(0), std::to_string(i)).value != 0) continue;
    auto& client = world.client(lasting(std::to_string(i), false, 60));
    client.write(subscribe_to(made++ * filters, filters));
    REQUIRE(client.wait([&] { return client.subacks.size() == filters; }));
  }
  world.restart();  // their time begins in the same instant
  world.run_for(30'000);
  const auto& services = world.node().services(0);
  const auto appends = [&] { return services.journals.front()->statistics().appends; };
  const std::uint64_t before = appends();
  REQUIRE(services.metrics.mqtt_subscriptions == sessions * filters);
  watch_turns(world.machine());
  world.run_for(40'000);
  check_turns(world.machine());
  CHECK(services.metrics.mqtt_subscriptions == 0);
  CAPTURE(appends() - before);
  CHECK((appends() - before < sessions) == (filters == 1));
}

TEST_CASE("a client is read no further while thousands of its changes to a session wait for the disk") {
  const bool releases = GENERATE(true, false);
  MqttWorld world(test_seed(), allow_many, 1 << 20);
  auto& client = world.client({.client_id = "c", .version = 4, .clean = false});
  constexpr std::size_t packets = 20'000, answer_bytes = 4;
  MqttPackets unsubscribes(4);
  ByteWriter pubrels;
  for (std::size_t i = 0; i < packets; ++i) {
    unsubscribes.unsubscribe("t");
    mqtt::encode_acknowledgement(pubrels, static_cast<mqtt::ProtocolLevel>(4), mqtt::PacketType::pubrel, PacketId{7});
  }
  const auto& metrics = world.node().services(0).metrics;
  const std::uint64_t taken_before = metrics.mqtt_packets_received, sent_before = metrics.mqtt_bytes_sent;
  std::uint64_t most_unanswered = 0;
  client.write(releases ? pubrels.finish() : unsubscribes.finish());
  REQUIRE(client.wait(
      [&] {
        const std::uint64_t answered = (metrics.mqtt_bytes_sent - sent_before) / answer_bytes;
        most_unanswered = std::max(most_unanswered, metrics.mqtt_packets_received - taken_before - answered);
        return client.acks.size() + client.unsubacks == packets;
      },
      600'000));
  CHECK(most_unanswered <= 5000);
}

TEST_CASE("a client that has the whole window in flight comes and goes without holding up anybody", "[timed]") {
  MqttWorld world(test_seed(), allow_many);
  constexpr std::size_t messages = 61'440;  // identifiers that follow from offsets (stored_window.hpp)
  auto& client = world.client({.client_id = "c", .clean = false, .expiry_s = 60, .receive_maximum = 65535});
  REQUIRE(client.subscribe("t", 1) == 1);
  client.acknowledges = false;
  auto& publisher = world.client({.client_id = "p"});
  for (std::size_t sent = 0; sent < messages;) {
    MqttPackets out;
    for (int i = 0; i < 1000 && sent < messages; ++i, ++sent) out.publish("t", std::to_string(sent), 1);
    publisher.write(out.finish());
    REQUIRE(client.wait_received(sent, 600'000));
  }
  watch_turns(world.machine());
  client.drop();
  world.run_for(1000);
  check_turns(world.machine());
  auto& again = world.client({.client_id = "c", .clean = false, .expiry_s = 60, .receive_maximum = 65535});
  again.acknowledges = false;
  REQUIRE(again.session_present);
  REQUIRE(again.wait_received(messages, 600'000));
  for (std::size_t i = 0; i < messages; ++i) REQUIRE(again.received[i].payload == std::to_string(i));
  check_turns(world.machine());
}

}  // namespace braid::test
