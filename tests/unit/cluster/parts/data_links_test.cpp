// Braid, Apache-2.0.
//
// A data link from its admission on one loop to its use on another, and what happens when it is missing or silent.
#include <catch2/catch.hpp>

#include "cluster/rpc/data_link_table.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster {
namespace {

/// Its first loop admits links, and its second uses them.
struct LinkedNode {
  LinkedNode(SimWorld& world, std::int32_t id)
      : machine(world.add_node("n" + std::to_string(id), 2)), card{{NodeId{id}, 1}, "", {1, 7}} {
    table.follow_own_loops();
  }

  SimNode& machine;
  const NodeCard card;
  std::vector<std::uint64_t> received;  ///< The generations of the parcels, which the tests use as numbers.
  std::size_t over_control = 0;
  LoopLinks links{machine.loop(1), 0, [this](NodeId, const Parcel& parcel) { over_control += parcel.messages.size(); },
                  [this](NodeId, const Parcel& parcel) {
                    CHECK(machine.loop(1).is_current());
                    received.push_back(parcel.generation);
                  }};
  DataLinkTable table{{[] { return std::size_t{1}; },
                       [this](std::size_t, const std::function<void(LoopLinks&)>& work) {
                         machine.loop(1).post([this, work] { work(links); });
                       }}};
};

struct TwoLinkedNodes {
  using Numbers = std::vector<std::uint64_t>;

  TwoLinkedNodes() {
    one.table.hear_pulse(two.card, {.loops = 1});
    two.table.hear_pulse(one.card, {.loops = 1});
    world.on(two.machine.loop(), [this] {
      listener = *two.machine.loop().network().listen("0.0.0.0", 7000, [this](std::unique_ptr<Stream> stream) {
        two.table.hand_over(one.card, 0, detach(*stream));
      });
    });
  }

  void connect() {
    world.on(one.machine.loop(), [this] {
      one.machine.loop().network().connect("n2", 7000, 1000,
                                           [this](auto stream) { one.table.hand_over(two.card, 0, detach(**stream)); });
    });
    world.run_for(100);
  }
  void send(std::uint64_t number, ShardMessage::Body body = Here{}) {
    world.on(one.machine.loop(1), [&] { one.links.send(NodeId{2}, {number, {{ShardId{0}, 0, 0, body}}}); });
  }
  bool is_missing() const { return !one.table.missing(NodeId{2}).empty(); }
  void tick(std::uint64_t times) {
    for (; times > 0; --times) one.table.tick({NodeId{2}});
  }

  SimWorld world{{.seed = test_seed()}};
  LinkedNode one{world, 1}, two{world, 2};
  std::unique_ptr<Listener> listener;
};

}  // namespace

TEST_CASE_METHOD(TwoLinkedNodes, "parcels wait briefly for their data link, and keep their order", "[nodes]") {
  send(1);
  world.run_for(LoopLinks::kLongestWaitMs + 1);
  send(2);
  send(3);
  CHECK(is_missing());
  connect();
  send(4);
  world.run_for(100);
  CHECK(two.received == Numbers{2, 3, 4});
  CHECK_FALSE(is_missing());
}

TEST_CASE_METHOD(TwoLinkedNodes, "heartbeats avoid a data link, and accepted entries are noted at both ends",
                 "[nodes]") {
  connect();
  send(1, RaftFrame{Term{1}, raft::Heartbeat{}});
  send(2);
  world.run_for(100);
  CHECK(one.over_control == 1);
  CHECK(two.received == Numbers{2});
  CHECK_FALSE((one.table.take_shards_written() || two.table.take_shards_written()));
  send(3, RaftFrame{Term{1}, raft::AppendAccepted{}});
  world.run_for(100);
  CHECK((one.table.take_shards_written() && two.table.take_shards_written()));
}

TEST_CASE_METHOD(TwoLinkedNodes, "an idle data link sends nothing, and one that swallows a parcel is closed",
                 "[nodes]") {
  connect();
  send(1);
  world.run_for(1000);
  const std::uint64_t sent = one.machine.sent_bytes() + two.machine.sent_bytes();
  world.run_for(60'000);
  CHECK(one.machine.sent_bytes() + two.machine.sent_bytes() == sent);
  CHECK_FALSE(is_missing());

  world.hold(one.machine, two.machine);
  send(2);
  world.run_for(LoopLinks::kTickMs * (LoopLinks::kMostSilentTicks - 1));
  CHECK_FALSE(is_missing());
  world.run_for(LoopLinks::kTickMs * 3);
  CHECK(is_missing());
}

TEST_CASE_METHOD(TwoLinkedNodes, "a data link that the peer misses is made again, or the peer is unreachable",
                 "[nodes]") {
  connect();
  const Pulse lacking{.loops = 1, .missing_data_links = {0}};
  one.table.hear_pulse(two.card, lacking);
  CHECK_FALSE(is_missing());  // That pulse may be older than the link.
  tick(DataLinkTable::kStuckAfterTicks);
  one.table.hear_pulse(two.card, lacking);
  CHECK(is_missing());
  CHECK_FALSE(one.table.is_stuck(NodeId{2}));
  tick(DataLinkTable::kStuckAfterTicks);
  CHECK(one.table.is_stuck(NodeId{2}));
  connect();
  CHECK_FALSE(one.table.is_stuck(NodeId{2}));
}

TEST_CASE_METHOD(TwoLinkedNodes, "data links end with the control connection, and with their peer's start", "[nodes]") {
  connect();
  NodeCard restarted = one.card;
  ++restarted.mark.nonce;
  CHECK_FALSE(two.table.admits(restarted));
  GENERATE(false, true) ? two.table.tick({}) : two.table.hear_pulse(restarted, {.loops = 1});
  world.run_for(100);
  send(1);
  world.run_for(100);
  CHECK(two.received.empty());
  CHECK(is_missing());
}

}  // namespace braid::cluster
