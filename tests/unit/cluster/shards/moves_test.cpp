// Braid, Apache-2.0.
//
// Replicas that move to a fourth node, and replicas that give their room back.
#include <catch2/catch.hpp>

#include "ledger.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

constexpr ShardId kLent{1};
constexpr PartitionId kItsTopic{2};  // as the ledger numbers them

struct FourNodes {
  ShardWorld shards{{.seed = test_seed()}, 4, 2000};
  Ledger ledger{shards};
  Keeper &one = shards.keepers[0], &two = shards.keepers[1], &three = shards.keepers[2], &four = shards.keepers[3];
  std::int32_t epoch = 1;

  FourNodes() {
    REQUIRE(shards.form());
    for (int i = 0; i < 100; ++i) REQUIRE(is_acknowledged_at(one));  // more than the history has
  }
  void tell(Keeper& keeper, const Keeper& borrower) {
    Loans loans = shards.loans();
    loans.shards[kLent.value] = {borrower.id, LeaderEpoch(epoch)};
    shards.on(keeper, [&keeper, loans] { keeper.lane->follow(std::make_shared<const Loans>(loans)); });
  }
  bool lend(Keeper& borrower) {
    ++epoch;
    for (Keeper& keeper : shards.keepers) tell(keeper, borrower);
    shards.run_for(1);
    return shards.run_until([&] { return borrower.lane->replica_of(kLent).serves(); }, 3000);
  }
  bool is_acknowledged_at(Keeper& leader) {
    const std::size_t before = ledger.acknowledged;
    shards.on(leader, [&] { ledger.append(leader, kLent.value); });
    return shards.run_until([&] { return ledger.acknowledged > before; }, 1000);
  }
};

}  // namespace

TEST_CASE_METHOD(FourNodes, "a voter of a shard apart goes when the catalog knows of its successor", "[shards]") {
  const std::set wanted{two.id, three.id, four.id};
  const auto voters_when_told = [&](const std::set<NodeId>& found) {
    const auto loans =
        std::make_shared<const Loans>(Loans{.generation = shards.order.generation,
                                            .shards = {shards.assigned, {two.id, LeaderEpoch{2}}, shards.assigned},
                                            .apart = {{kLent, {wanted, {found, found, found}}}}});
    for (Keeper& keeper : shards.keepers) shards.on(keeper, [&keeper, loans] { keeper.lane->follow(loans); });
    shards.run_for(10'000);
    return two.status.apart.at(kLent).found.voters;
  };
  const std::set<NodeId> on_the_way = voters_when_told(shards.order.keepers);
  CHECK(on_the_way.size() == 4);
  CHECK(voters_when_told(on_the_way) == wanted);
  CHECK_FALSE(one.journal->knows(kItsTopic));
  shards.crash(three);
  CHECK(is_acknowledged_at(two));
}

TEST_CASE_METHOD(FourNodes, "a borrower that has missed a move is led by the voter that it does not know", "[shards]") {
  shards.isolate(two);
  shards.order.keepers = {two.id, three.id, four.id};
  shards.tell_order();
  shards.run_for(1);
  REQUIRE(lend(three));
  REQUIRE(shards.run_until(
      [&] { return three.status.followers && three.status.followers->voters == shards.order.keepers; }));
  one.deaf_to = three.deaf_to = {one.id, two.id, three.id, four.id};
  two.deaf_to = four.deaf_to = {one.id, three.id};
  lend(two);
  CHECK(shards.run_until([&] { return two.lane->replica_of(kLent).serves(); }));
}

TEST_CASE_METHOD(FourNodes, "logs of an earlier generation go from a node that is given nothing any more", "[shards]") {
  shards.order.keepers = {one.id, two.id, four.id};
  shards.tell_order();
  REQUIRE(shards.run_until([&] { return shards.is_whole() && four.journal->knows(kItsTopic); }));
  shards.run_for(100);
  for (Keeper& keeper : shards.keepers) shards.crash(keeper, false);
  shards.found(shards.order.generation + 1);
  shards.start(four);
  shards.run_for(1000);
  shards.crash(four, false);  // its new replica is on the disk, and says nothing of the logs
  shards.order.keepers = {one.id};
  shards.start(four);
  shards.run_for(10'000);
  CHECK(four.journal->knows(kItsTopic));  // no leader has said so

  shards.start(one);
  CHECK(shards.run_until([&] { return four.journal->partitions().empty(); }, 3000));
  shards.run_for(1000);  // it has asked again if the answer was slow
  CHECK(std::exchange(shards.tally["leaves granted"], 0) > 0);
  shards.run_for(10'000);
  CHECK(shards.tally["leaves granted"] == 0);
}

TEST_CASE_METHOD(FourNodes, "a keeper gives up its copies only when the shards have done without it", "[shards]") {
  LaneOrder without = shards.order;
  without.keepers = {one.id, two.id, four.id};
  without.own = {three.id, 1};
  shards.on(three, [&] { three.lane->follow(without); });  // the others never hear of that
  shards.run_for(10'000);
  CHECK((three.status.has_copies && three.status.without_copy == 0 && three.journal->knows(kItsTopic)));

  shards.order.keepers = without.keepers;
  shards.tell_order();
  REQUIRE(shards.run_until([&] { return !three.status.has_copies; }));
  CHECK(three.journal->partitions().empty());
  CHECK(shards.run_until([&] { return shards.is_whole(); }));
}

}  // namespace braid::cluster::test
