// Braid, Apache-2.0.
//
// Properties of the balancer's choice of leaders, over random histories of failures and requests.
#include "actors/member/balancer.hpp"

#include <catch2/catch.hpp>

#include "runtime/random.hpp"

namespace braid::member {
namespace {

constexpr std::uint32_t kAllShards = 256, kStateShards = 128;

struct BalancedVoters {
  explicit BalancedVoters(std::int32_t count) {
    for (NodeId node{1}; node.value <= count; ++node.value) fitness.voters.insert(node);
    fitness.may_keep = fitness.may_get = noted.copies = fitness.voters;
    loans.shards.assign(kAllShards, {NodeId{1}, LeaderEpoch{1}});
    loans = balance(loans, fitness, LeaderEpoch{1});
  }

  /// Returns whether anything has moved, and checks what holds for every step.
  bool step() {
    const cluster::Loans before = std::exchange(loans, balance(loans, fitness, LeaderEpoch{++epoch}));
    std::size_t for_balance = 0;
    for (ShardId shard{1}; shard.value < kAllShards; ++shard.value) {
      const NodeId was = before.of(shard).leader, is = loans.of(shard).leader;
      REQUIRE(fitness.may_keep.contains(is));
      REQUIRE(loans.of(shard).epoch == (was == is ? before.of(shard).epoch : LeaderEpoch{epoch}));
      if (was == is) continue;
      REQUIRE(fitness.may_get.contains(is));
      if (!fitness.may_keep.contains(was)) continue;
      REQUIRE((fitness.is_settled && fitness.may_get.contains(was)));
      if (fitness.preferred.contains(shard) && fitness.preferred.at(shard) == is) continue;
      REQUIRE((fitness.may_even_out && !fitness.just_back.contains(is)));
      ++for_balance;
    }
    REQUIRE(for_balance <= kLeadersOfBatch);
    // Shard 0 moves only if its leader cannot keep it.
    REQUIRE(loans.of(cluster::kServiceShard) == before.of(cluster::kServiceShard));
    return before != loans;
  }
  void settle() {
    for (int steps = 0; step();) REQUIRE(++steps < 40);
  }

  void disturb(Random& chance) {
    const auto any_node = [&] { return NodeId{static_cast<std::int32_t>(1 + chance.next() % fitness.voters.size())}; };
    fitness.may_keep = fitness.may_get = {any_node()};
    fitness.just_back.clear();
    for (const NodeId node : fitness.voters) {
      const std::uint64_t state = chance.next() % 8;
      if (state > 0) fitness.may_keep.insert(node);
      if (state > 1) fitness.may_get.insert(node);
      if (state == 2) fitness.just_back.insert(node);
    }
    fitness.is_settled = chance.next() % 4 != 0;
    fitness.may_even_out = chance.next() % 4 != 0;
    fitness.preferred[ShardId{static_cast<std::uint32_t>(1 + chance.next() % (kAllShards - 1))}] = any_node();
  }
  void calm_down() {
    fitness = {.may_keep = fitness.voters,
               .may_get = fitness.voters,
               .is_settled = true,
               .state_shards = kStateShards,
               .voters = fitness.voters,
               .keeps_service_shard = true};
  }

  /// The difference between the most and the fewest of these shards that a fit node leads.
  std::size_t spread(std::uint32_t first, std::uint32_t end) const {
    std::map<NodeId, std::size_t> led;
    for (const NodeId node : fitness.may_get) led[node] = 0;
    for (ShardId shard{first}; shard.value < end; ++shard.value) ++led[loans.of(shard).leader];
    std::set<std::size_t> counts;
    for (const auto& [node, count] : led) counts.insert(count);
    return *counts.rbegin() - *counts.begin();
  }

  Fitness fitness{.is_settled = true, .state_shards = kStateShards, .keeps_service_shard = true};
  cluster::DefaultSet noted{{NodeId{1}, 1}};
  cluster::Loans loans;
  std::int32_t epoch = 1;
};

TEST_CASE("after any history the balancer comes to rest, with even leaders of each kind", "[member]") {
  const std::int32_t voters = GENERATE(3, 4, 5, 7);
  Random chance(static_cast<std::uint64_t>(GENERATE(range(1, 11))));
  BalancedVoters cluster(voters);
  for (int round = 0; round < 20; ++round) {
    cluster.disturb(chance);
    if (chance.next() % 2 == 0) {
      cluster.step();
      continue;
    }
    cluster.settle();
    for (const auto& [shard, node] : cluster.fitness.preferred) {
      const NodeId leader = cluster.loans.of(shard).leader;
      const auto& fit = cluster.fitness.may_get;
      if (cluster.fitness.is_settled && fit.contains(node) && fit.contains(leader)) CHECK(leader == node);
    }
  }
  cluster.calm_down();
  cluster.settle();
  CHECK(cluster.spread(0, kAllShards) <= 2);
  CHECK(cluster.spread(0, kStateShards) <= 2);
  CHECK(cluster.spread(kStateShards, kAllShards) <= 2);
  // Any run of shards may hold the partitions of a topic, or those of the coordinators.
  for (std::uint32_t first = 1; first + 50 <= kAllShards; ++first) CHECK(cluster.spread(first, first + 50) <= 2);
}

TEST_CASE("a failed node's shards are shared evenly, and no others move", "[member]") {
  BalancedVoters cluster(GENERATE(3, 5));
  const cluster::Loans before = cluster.loans;
  cluster.fitness.may_keep.erase(NodeId{2});
  cluster.fitness.may_get = cluster.fitness.may_keep;
  cluster.settle();
  for (ShardId shard{1}; shard.value < kAllShards; ++shard.value)
    CHECK((cluster.loans.of(shard) == before.of(shard)) == (before.of(shard).leader != NodeId{2}));
  CHECK(cluster.spread(1, kStateShards) <= 1);
  CHECK(cluster.spread(kStateShards, kAllShards) <= 1);
}

TEST_CASE("a shard with records in memory moves only for a failure or an operator", "[member]") {
  constexpr ShardId kShard{200};
  BalancedVoters cluster(3);
  const auto leader = [&] { return cluster.loans.of(kShard).leader; };
  const NodeId usual = leader();
  cluster.fitness.sets.in_memory = {kShard};
  cluster.fitness.may_keep.erase(usual);
  cluster.fitness.may_get.erase(usual);
  cluster.settle();
  const NodeId next = leader();
  REQUIRE(next != usual);
  cluster.fitness.may_keep = cluster.fitness.may_get = cluster.fitness.voters;
  cluster.settle();
  CHECK(leader() == next);
  cluster.fitness.preferred[kShard] = usual;
  cluster.settle();
  CHECK(leader() == usual);
}

TEST_CASE("the plan names exactly the moves that the balancer then makes", "[member]") {
  Random chance(static_cast<std::uint64_t>(GENERATE(range(1, 21))));
  BalancedVoters cluster(3);
  for (int round = 0; round < 5; ++round) {
    cluster.disturb(chance);
    cluster.step();
  }
  cluster.calm_down();
  cluster::Loans expected = cluster.loans;
  for (const cluster::ShardMove& move : plan_moves(cluster.loans, cluster.fitness, cluster.noted)) {
    CHECK(std::exchange(expected.shards.at(move.shard.value).leader, move.next_leader) == move.leader);
    CHECK((move.leader != move.next_leader && move.replicas == move.next_replicas));
  }
  cluster.settle();
  for (ShardId shard{0}; shard.value < kAllShards; ++shard.value)
    CHECK(cluster.loans.of(shard).leader == expected.of(shard).leader);
  CHECK(plan_moves(cluster.loans, cluster.fitness, cluster.noted).empty());
}

}  // namespace
}  // namespace braid::member
