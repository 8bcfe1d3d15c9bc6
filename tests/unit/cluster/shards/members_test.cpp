// Braid, Apache-2.0.
//
// A keeper that is wanted no more loses its vote no sooner than the shard can do without it.
#include <catch2/catch.hpp>

#include "shard_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

TEST_CASE("a shard outlives a lost disk while a keeper's successor is missing", "[shards]") {
  ShardWorld shards({.seed = test_seed()}, 4, 1 << 20);
  REQUIRE(shards.form());
  Keeper &leader = shards.keepers[0], &staying = shards.keepers[1], &going = shards.keepers[2],
         &coming = shards.keepers[3];
  const bool is_away = GENERATE(false, true), has_successor_answered = GENERATE(false, true);
  CAPTURE(is_away, has_successor_answered);
  if (is_away) shards.crash(going);
  shards.run_for(3000);

  coming.has_entries_late_ms = 1500;  // it becomes a learner, and no more
  if (!has_successor_answered) shards.crash(coming);
  shards.order.keepers = {leader.id, staying.id, coming.id};
  shards.tell_order();
  if (has_successor_answered) {
    REQUIRE(shards.run_until([&] { return leader.status.followers->members.contains(coming.id); }));
    shards.crash(coming);
  }
  shards.run_for(3000);
  CHECK(leader.status.followers->voters == std::set{leader.id, staying.id, going.id});

  shards.wipe(staying);
  shards.crash(leader);  // in its term it could still remove the other of two voters; now it needs an election
  coming.has_entries_late_ms = 0;
  shards.heal();
  CHECK(shards.run_until([&] { return shards.is_whole(); }));
}

TEST_CASE("a keeper that has left the cluster loses its vote before its successor has one", "[shards]") {
  ShardWorld shards({.seed = test_seed()}, 4, 1 << 20);
  REQUIRE(shards.form());
  Keeper &leader = shards.keepers[0], &staying = shards.keepers[1], &gone = shards.keepers[2],
         &coming = shards.keepers[3];
  shards.crash(gone);
  shards.crash(coming);
  shards.order.enrolled = shards.order.keepers = {leader.id, staying.id, coming.id};
  shards.tell_order();
  CHECK(shards.run_until([&] { return leader.status.followers->members == std::set{leader.id, staying.id}; }));
}

}  // namespace braid::cluster::test
