// Braid, Apache-2.0.
#include "actors/log/calls/multiplexer.hpp"

#include <catch2/catch.hpp>
#include <numeric>
#include <random>

#include "actors/log/partition/interface.hpp"
#include "actors/routing/origin/publish_frames.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace braid::calls {
namespace {

class Owner final : public Pinned<WakeTarget::base> {
 public:
  using Pinned::Pinned;

 protected:
  behavior_type make_behavior() override {
    return {[](const Wake&) {}};
  }
};

/// A node with one loop and two shards. It notes the numbers that it receives, by shard.
struct TestNode {
  TestNode(SimWorld& world, std::int32_t id) : machine(world.add_node("node" + std::to_string(id), 1)) {
    settings.node_id = id;
    journal = Journal::open(machine.loop(0).disk(), {.directory = "data"}).value();
    services.open_shards({journal.get()}, {{0, journal.get()}, {0, journal.get()}});
    auto& receiver = dynamic_cast<PinnedBase&>(*caf::actor_cast<caf::abstract_actor*>(owner));
    receive(
        receiver, services, kPublishAnswers, [this](const ChannelEnds& ends) { return accepts[ends.shard.value]; },
        [this](const ChannelEnds& ends, const PartAnswered& it) {
          return received[ends.shard.value].push_back(it.part), true;
        });
  }
  ~TestNode() { machine.crash(); }

  SimNode& machine;
  Settings settings;
  RouteTable routes{settings.routes};
  MemoryBudget budget{1u << 30};
  std::unique_ptr<Journal> journal;
  LogServices services{machine.loop(0), 1, settings, routes, budget};
  WakeTarget owner = spawn_on<Owner>(machine.loop(0));
  std::array<bool, 2> accepts{true, true};
  std::array<std::vector<std::uint64_t>, 2> received;
};

struct TwoNodes {
  SimWorld world{SimOptions{}};
  TestNode one{world, 1}, two{world, 2};
  std::function<bool()> loses = [] { return false; };
  std::size_t urgent_bundles = 0;

  TwoNodes() {
    connect(one, two);
    connect(two, one);
  }
  void connect(TestNode& from, TestNode& to) {
    from.services.multiplexer->transmit = [this, &from, &to](NodeId, const Bundle& bundle, bool is_urgent) {
      urgent_bundles += is_urgent;
      if (!loses())
        to.services.loop.post(
            [&from, &to, bundle] { to.services.multiplexer->hear(NodeId{from.settings.node_id}, bundle); });
    };
  }
  static Channel<PartAnswered> open(TestNode& from, const TestNode& to, std::uint32_t shard) {
    return {from.services, kPublishAnswers, {NodeId{to.settings.node_id}, ShardId{shard}, 1, 1}};
  }
  static void send(TestNode& from, Channel<PartAnswered>& channel, std::size_t frames) {
    from.services.loop.post([&channel, frames] {
      for (std::size_t i = 0; i < frames; ++i) channel.send({channel.sent()});
    });
  }
  static std::vector<std::uint64_t> numbers(std::size_t count) {
    std::vector<std::uint64_t> all(count);
    std::iota(all.begin(), all.end(), 0);
    return all;
  }
};

}  // namespace

TEST_CASE_METHOD(TwoNodes, "frames arrive once and in order, whatever is lost or refused", "[channels]") {
  std::mt19937 random(GENERATE(range(1u, 21u)));
  TestNode& receiver = GENERATE(true, false) ? one : two;
  loses = [&] { return random() % 4 == 0; };
  auto first = open(one, receiver, 0), second = open(one, receiver, 1);
  for (int step = 0; step < 200; ++step) {
    send(one, random() % 2 == 0 ? first : second, random() % 10 == 0 ? random() % 2000 : 1);
    if (random() % 8 == 0)
      receiver.services.loop.post([&receiver, shard = random() % 2] { receiver.accepts[shard] ^= true; });
    world.run_for(static_cast<std::int64_t>(random() % 100));
  }
  receiver.services.loop.post([&] { receiver.accepts = {true, true}; });
  world.run_for(120'000);
  CHECK(receiver.received[0] == numbers(first.sent()));
  CHECK(receiver.received[1] == numbers(second.sent()));
  CHECK(first.confirmed() == first.sent());
  CHECK(one.budget.used_bytes() == 0);
}

TEST_CASE_METHOD(TwoNodes, "a shard that takes nothing holds up no other, and goes on when it can", "[channels]") {
  TestNode& receiver = GENERATE(true, false) ? one : two;
  auto first = open(one, receiver, 0), second = open(one, receiver, 1);
  receiver.accepts[0] = false;
  send(one, first, 5000);
  send(one, second, 5000);
  world.run_for(50);
  CHECK(receiver.received[0].empty());
  CHECK(receiver.received[1].size() == 5000);
  receiver.services.loop.post([&] { receiver.accepts[0] = true; });
  world.run_for(50);
  CHECK(receiver.received[0] == numbers(5000));
}

TEST_CASE_METHOD(TwoNodes, "all shards share one bundle, and receipts ride in the bundles that go back", "[channels]") {
  auto first = open(one, two, 0), second = open(one, two, 1), back = open(two, one, 0);
  one.services.loop.post([&] { first.send({}), second.send({}); });
  world.run_for(5);
  send(two, back, 1);
  world.run_for(5);
  CHECK(urgent_bundles == 2);
  CHECK(first.confirmed() + second.confirmed() == 2);
  CHECK(back.confirmed() == 0);
  two.services.loop.post([&] { CHECK_FALSE(back.await_confirmation()); });
  world.run_for(5);
  CHECK(back.confirmed() == 1);
}

}  // namespace braid::calls
