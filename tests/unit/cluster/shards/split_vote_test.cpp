// Braid, Apache-2.0.
//
// Two of three are left. One is appointed and lacks entries, so only the other can win; and both stand in one term.
#include <catch2/catch.hpp>

#include "ledger.hpp"

namespace braid::cluster::test {

TEST_CASE("a split vote with an appointed node that is behind does not wait for Raft's time-out", "[shards]") {
  // At some of these times the appointment meets the other's own ballot.
  for (std::int64_t appointed_after_ms = 3000; appointed_after_ms < 6000; appointed_after_ms += 50) {
    ShardWorld shards({.seed = static_cast<std::uint64_t>(appointed_after_ms)}, 3, 1 << 20);
    Ledger ledger{shards};
    REQUIRE(shards.form());
    Keeper &former = shards.keepers[0], &next = shards.keepers[1], &third = shards.keepers[2];
    shards.crash(next, false);
    for (std::size_t shard = 0; shard < world_shards; ++shard) shards.on(former, [&] { ledger.append(former, shard); });
    REQUIRE(shards.run_until([&] { return ledger.acknowledged == world_shards; }));
    shards.crash(former);
    next.hears_late_ms = third.hears_late_ms = 50;
    shards.start(next);
    shards.run_for(appointed_after_ms);
    shards.appoint(next);
    CAPTURE(appointed_after_ms);
    CHECK(shards.run_until([&] { return next.serves(); }, 3000));
  }
}

}  // namespace braid::cluster::test
