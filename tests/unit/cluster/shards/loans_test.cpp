// Braid, Apache-2.0.
//
// A loan that moves between two nodes which are cut off from each other, while a third reaches both.
#include <catch2/catch.hpp>

#include "ledger.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

TEST_CASE("a borrower gets its shards though the former, or the third, has not heard of the loan", "[shards]") {
  const std::size_t unaware = GENERATE(2u, 0u);
  const std::uint64_t first_seed = test_seed();
  for (std::uint64_t seed = first_seed; seed != first_seed + 40; ++seed) {
    INFO("BRAID_TEST_SEED=" << seed);
    // Slow disks, so that elections overlap.
    ShardWorld shards({.seed = seed, .io_max_us = 100'000}, 3, 1 << 20);
    Ledger ledger(shards);
    Keeper &former = shards.keepers[2], &next = shards.keepers[1];
    const auto lend_to = [&](Keeper& borrower, LeaderEpoch epoch) {
      const auto loans = std::make_shared<const Loans>(
          Loans{.generation = shards.order.generation, .shards = std::vector(world_shards, Loan{borrower.id, epoch})});
      for (Keeper& keeper : shards.keepers)
        if (keeper.hears_catalog) shards.on(keeper, [&keeper, loans] { keeper.lane->follow(loans); });
    };
    const auto gets_all = [&](Keeper& borrower) {
      const auto has_all = [&] {
        for (std::uint32_t shard = 0; shard < world_shards; ++shard)
          if (!borrower.lane->replica_of(ShardId(shard)).serves()) return false;
        return true;
      };
      return shards.run_until(has_all, 10'000);
    };
    REQUIRE(shards.form());
    lend_to(former, LeaderEpoch(2));
    REQUIRE(gets_all(former));

    shards.keepers[unaware].hears_catalog = false;
    former.deaf_to = {next.id};
    next.deaf_to = {former.id};
    for (std::uint32_t shard = 0; shard < world_shards; ++shard)  // the next one's log is too short to win
      shards.on(former, [&, shard] { ledger.append(former, shard); });
    shards.run_for(1000 + static_cast<std::int64_t>(seed % 250));
    lend_to(next, LeaderEpoch(3));
    shards.loss_per_million = seed % 2 == 0 ? 1'000'000 : 0;  // its first ballot comes to nothing
    shards.run_for(500);
    shards.loss_per_million = 0;
    CHECK(gets_all(next));
  }
}

}  // namespace braid::cluster::test
