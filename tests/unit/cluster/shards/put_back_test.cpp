// Braid, Apache-2.0.
//
// A follower's disk is put back to what it was a while ago, as by a snapshot of its machine, and its leader's term goes
// on. Nothing in the journal tells, and the catalog's files do not either unless the catalog has changed since.
#include <catch2/catch.hpp>

#include "ledger.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

TEST_CASE("a follower whose disk was put back gets again what it had acknowledged", "[shards]") {
  const bool is_written_to = GENERATE(false, true);
  CAPTURE(is_written_to);
  ShardWorld shards({.seed = test_seed()}, 3, 1 << 20);
  Ledger ledger(shards);
  Keeper &leader = shards.keepers[0], &forgetful = shards.keepers[1], &third = shards.keepers[2];
  const auto append_to_each_shard = [&] {
    const std::size_t wanted = ledger.acknowledged + world_shards;
    shards.on(leader, [&] {
      for (std::size_t shard = 0; shard < world_shards; ++shard) ledger.append(leader, shard);
    });
    return shards.run_until([&] { return ledger.acknowledged == wanted; });
  };
  const auto has_all = [&](const Keeper& keeper) {
    for (std::uint32_t shard = 0; shard < world_shards; ++shard)
      if (keeper.journal->shard_position(ShardId(shard)).last != leader.journal->shard_position(ShardId(shard)).last)
        return false;
    return shards.is_whole();
  };
  REQUIRE(shards.form());
  REQUIRE(append_to_each_shard());

  SimDisk& disk = forgetful.node.disk();
  shards.crash(forgetful);
  std::map<std::string, std::string> copy;
  for (const std::string& path : disk.paths()) copy[path] = disk.content(path);
  shards.start(forgetful);
  shards.crash(third);  // so that what follows needs the other's word
  REQUIRE(append_to_each_shard());
  shards.start(third);
  REQUIRE(shards.run_until([&] { return has_all(third); }));

  shards.wipe(forgetful);
  for (const auto& [path, content] : copy) disk.put(path, content);
  shards.start(forgetful);
  if (is_written_to) REQUIRE(append_to_each_shard());
  REQUIRE(shards.run_until([&] { return has_all(forgetful); }));

  shards.crash(third);
  CHECK(append_to_each_shard());
  ledger.check_promises(leader);
  CHECK(ledger.violations.empty());
}

}  // namespace braid::cluster::test
