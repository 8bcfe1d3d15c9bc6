// Braid, Apache-2.0.
//
// A lane that still leads, on a node of which another lane has ended.
#include <catch2/catch.hpp>

#include "shard_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

TEST_CASE("when another lane has ended no change is taken at home, and all else goes on", "[shards]") {
  ShardWorld shards({.seed = test_seed()}, 3, 1 << 20);
  REQUIRE(shards.form());
  Keeper& leader = shards.appointed();
  std::vector<Loan> lent(world_shards);
  lent[1] = {leader.id, LeaderEpoch(1)};
  const auto loans = std::make_shared<const Loans>(Loans{.generation = shards.order.generation, .shards = lent});
  for (Keeper& keeper : shards.keepers) shards.on(keeper, [&keeper, loans] { keeper.lane->follow(loans); });
  const ShardReplica& borrowed = leader.lane->replica_of(ShardId(1));
  REQUIRE(shards.run_until([&] { return borrowed.is_lent() && borrowed.serves(); }));

  const PartitionId at_home(901), on_loan(902);
  const Bytes batch = Bytes::copy(std::string(100, 'x'));
  std::vector<Errc> answers;
  const auto note = [&](Errc error) { answers.push_back(error); };
  const auto append = [&](ShardLog& log, PartitionId partition, Durability durability) {
    const Offset end = log.state(partition).end;
    return log.append(
        {.partition = partition, .batch = batch, .base_offset = end, .last_offset = end, .durability = durability},
        note);
  };
  shards.world.on(leader.node.loop(), [&] {
    ShardLog& log = leader.logs.at(0);
    CHECK(append(log, at_home, Durability::sync) == Errc::none);
    leader.has_other_lane_ended = true;
    CHECK(append(log, at_home, Durability::sync) == Errc::not_leader);
    CHECK(append(log, at_home, Durability::memory) == Errc::not_leader);
    std::vector<SharedAppendRequest::Target> targets{{at_home}};
    CHECK(leader.lane->append_shared({log.shard(), batch, targets, 0}, note) == Errc::not_leader);
    CHECK(log.set_log_start(at_home, Offset(1), note) == Errc::not_leader);
    CHECK(log.drop(at_home, note) == Errc::not_leader);
    CHECK(append(leader.logs.at(1), on_loan, Durability::sync) == Errc::none);
  });
  shards.run_for(3000);
  CHECK(answers == std::vector(2, Errc::none));
  for (const Keeper& keeper : shards.keepers)
    for (const PartitionId partition : {at_home, on_loan}) {
      CHECK(keeper.journal->state(partition).log_start == Offset(0));
      CHECK(keeper.journal->state(partition).end == Offset(1));
    }
}

}  // namespace braid::cluster::test
