// Braid, Apache-2.0.
//
// Appends to one log are answered in their order, whichever way each answer takes.
#include <catch2/catch.hpp>

#include "shard_world.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"

namespace braid::cluster::test {

TEST_CASE("an append in memory overtakes none that waits behind more answers than a turn gives", "[shards]") {
  ShardWorld shards({.seed = test_seed()}, 3, 1 << 20);
  REQUIRE(shards.form());
  const braid::test::TinyPortions portions;
  ShardLog& log = shards.appointed().logs.at(0);
  const auto append = [&](PartitionId partition, Durability durability, AppendDone done) {
    const Offset end = log.state(partition).end;
    REQUIRE(log.append({.partition = partition,
                        .batch = Bytes::copy(std::string(100, 'x')),
                        .base_offset = end,
                        .last_offset = end,
                        .durability = durability},
                       std::move(done)) == Errc::none);
  };
  std::vector<int> answered;
  int asked = 0;
  const auto in_memory = [&] {
    append(PartitionId(902), Durability::memory, [&, number = asked++](Errc) { answered.push_back(number); });
  };
  shards.on(shards.appointed(), [&] {
    for (int i = 0; i < 20; ++i)
      append(PartitionId(901), Durability::sync, [&, i](Errc) {
        if (i % 2 == 0) in_memory();
      });
    in_memory();
  });
  REQUIRE(shards.run_until([&] { return answered.size() == 11; }));
  CHECK(std::ranges::is_sorted(answered));
}

}  // namespace braid::cluster::test
