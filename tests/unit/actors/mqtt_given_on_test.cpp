// Braid, Apache-2.0.
//
// What a stored session gives on to other members of a shared subscription was acknowledged to its publisher. So it
// lets go of a message only when another has room for it: whatever that one is, and whichever limit it is at.
#include <set>

#include "mqtt_world.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {

constexpr const char* kShare = "$share/g/jobs";
constexpr int kRoom = 10;

struct Workers {
  const bool by_bytes = GENERATE(false, true);
  const bool heir_lasts = GENERATE(false, true);
  const SharedStrategy strategy = GENERATE(SharedStrategy::round_robin, SharedStrategy::sticky);
  const std::uint64_t seed = test_seed();
  MqttWorld world{seed, [this](Settings& settings) {
                    MqttSettings& mqtt = settings.mqtt_protocol;
                    mqtt.shared_strategy = strategy;
                    if (by_bytes)
                      mqtt.max_queued_bytes = kRoom * 4400;
                    else
                      mqtt.max_queued_messages = kRoom;
                  }};
  MqttSim& publisher = world.client({.client_id = "publisher"});
  std::size_t published = 0;

  /// It acknowledges nothing.
  MqttSim& stuck(SimConnect options, std::uint16_t window) {
    MqttSim& member = world.client();
    member.acknowledges = false;
    options.receive_maximum = window;
    member.connect(options).subscribe(kShare, 1);
    return member;
  }
  MqttSim& heir() { return stuck(heir_lasts ? lasting("heir") : SimConnect{.client_id = "heir"}, 1); }
  void publish(int count) {
    while (count-- > 0) publisher.publish_and_wait("jobs", std::to_string(published++) + std::string(4000, '.'));
  }
  void end_session(const std::string& client_id) { world.client({.client_id = client_id}); }

  void check_all_come_to(MqttSim& member) {
    CAPTURE(by_bytes, heir_lasts, strategy, seed);
    REQUIRE(member.received.size() == 1);
    member.acknowledges = true;
    member.acknowledge(mqtt::PacketType::puback, member.received.front().id);
    world.run_for(120'000);
    const auto payloads = member.payloads();
    CHECK(std::set(payloads.begin(), payloads.end()).size() == published);
  }
};

}  // namespace

TEST_CASE_METHOD(Workers, "sessions that end at once give a member no more than it has room for") {
  constexpr int sessions = 30;
  for (int i = 0; i < sessions; ++i) {
    MqttSim& old = stuck(lasting("old" + std::to_string(i), false, 5), 1);
    publish(kRoom);
    old.unsubscribe(kShare);
  }
  world.restart();  // their expiry begins with the start, for all alike
  MqttSim& member = heir();
  lag(world.machine(), 50);
  world.run_for(10'000);
  check_all_come_to(member);
}

TEST_CASE_METHOD(Workers, "a window that another member has room for only in part stays with its session") {
  MqttSim& leaving = stuck(lasting("leaving"), 100);
  publish(kRoom);
  REQUIRE(leaving.wait_received(kRoom));
  leaving.unsubscribe(kShare);
  MqttSim& member = heir();
  publish(kRoom / 2);  // one is sent, and it is not half full
  leaving.drop();
  world.run_for(1000);
  end_session("leaving");
  world.run_for(3000);
  check_all_come_to(member);
}
