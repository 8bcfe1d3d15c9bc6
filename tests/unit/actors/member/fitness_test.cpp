// Braid, Apache-2.0.
//
// Which nodes are fit to lead, and what the balancer makes of that.
#include "actors/member/balancer.hpp"

#include <catch2/catch.hpp>

namespace braid::member {
namespace {

using cluster::Loans;

Fitness all_of(std::initializer_list<std::int32_t> ids, bool is_settled = true) {
  Fitness fitness{.is_settled = is_settled,
                  .state_shards = 128,
                  .voters = {NodeId{1}, NodeId{2}, NodeId{3}},
                  .keeps_service_shard = true};
  for (const std::int32_t id : ids) fitness.may_keep.emplace(id);
  fitness.may_get = fitness.may_keep;
  return fitness;
}

Loans assigned_to_three() {
  return balance({.shards = std::vector(256, cluster::Loan{NodeId{1}, LeaderEpoch{4}})}, all_of({1, 2, 3}),
                 LeaderEpoch{5});
}

/// Node 1 leads shard 0, and node 2 leads the catalog and judges.
struct ThreeVoters {
  static constexpr NodeId kFirst{1}, kJudge{2}, kFar{3};
  const std::set<NodeId> all = all_of({1, 2, 3}).may_get;
  cluster::ReplicaStatus catalog;
  cluster::DefaultSet noted{{kFirst, 100}, false, 0, all, all};
  Candidates candidates{all, all};
  std::set<NodeId> stalled;
  std::map<NodeId, std::set<NodeId>> in_sync{{kFirst, all}, {kJudge, all}, {kFar, all}};  ///< As each leader reports.
  bool gathers = false;
  FitnessWatch watch;
  Loans loans = assigned_to_three();
  std::int64_t now_ms = 0;

  ThreeVoters() {
    catalog.leader = catalog.replica = {kJudge, 100};
    for (const NodeId node : all) catalog.roster.rows.push_back({{{node, 100}, {}, {}}});
    catalog.peers[kFirst] = catalog.peers[kFar] = 1;
  }
  /// Whether the far node leads any shard after that long.
  bool leads_after(std::int64_t ms) {
    std::vector<cluster::Borrower> reports;
    reports.reserve(in_sync.size());
    for (const auto& [leader, nodes] : in_sync) reports.push_back({leader, true, cluster::Followers{all, nodes, all}});
    for (const std::int64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += 100) {
      const Situation now{
          .catalog = catalog, .noted = noted, .service_leader = service_leader(), .stalled = stalled, .unfit = stalled};
      Fitness fitness = watch.judge(now, reports, candidates, loans, now_ms);
      fitness.state_shards = 128;
      fitness.gathers = gathers;
      loans = balance(loans, fitness, LeaderEpoch{6});
    }
    return loans.count_of(kFar) > 0;
  }
  NodeId service_leader() const { return loans.of(cluster::kServiceShard).leader; }
  void falls_behind_for_a_while(NodeId leader = kFirst) {
    in_sync[leader].erase(kFar);
    noted.in_sync.erase(kFar);
    REQUIRE(!leads_after(2000));
    noted.in_sync = in_sync[leader] = all;
  }
};

}  // namespace

TEST_CASE_METHOD(ThreeVoters, "a node that is behind any other leader loses its shards", "[member]") {
  REQUIRE(leads_after(5000));
  falls_behind_for_a_while(GENERATE(kFirst, kJudge));
  CHECK(leads_after(5000));
}

TEST_CASE_METHOD(ThreeVoters, "a leader that nobody hears takes no shard from the others", "[member]") {
  const Loans before = loans;
  in_sync[kFar] = {kFar};
  CHECK(leads_after(5000));
  CHECK(loans == before);
}

TEST_CASE_METHOD(ThreeVoters, "of two leaders that miss each other, the leader of shard 0 keeps its shards",
                 "[member]") {
  in_sync[kFirst].erase(kFar);
  in_sync[kFar].erase(kFirst);
  const std::size_t before = loans.count_of(kFirst);
  CHECK(!leads_after(2000));
  CHECK(loans.count_of(kFirst) > before);
}

TEST_CASE_METHOD(ThreeVoters, "all shards of a dead node move in one step, and shard 0 does not return", "[member]") {
  catalog.peers.erase(kFirst);
  REQUIRE(leads_after(100));
  CHECK(loans.count_of(kJudge) + loans.count_of(kFar) == 256);
  CHECK(service_leader() == kFar);  // The catalog's leader takes itself last.
  catalog.peers[kFirst] = 1;
  leads_after(20'000);
  CHECK(loans.count_of(kFirst) >= 84);
  CHECK(service_leader() == kFar);
}

TEST_CASE_METHOD(ThreeVoters, "a leader that lags loses all shards but shard 0, and that when it is stalled",
                 "[member]") {
  in_sync[kFar].erase(kFirst);
  leads_after(2000);
  CHECK((loans.count_of(kFirst) == 1 && service_leader() == kFirst));
  stalled = {kFirst};
  leads_after(100);
  CHECK(loans.count_of(kFirst) == 0);
}

TEST_CASE_METHOD(ThreeVoters, "shards stay where they are if no other node would do better", "[member]") {
  const Loans before = loans;
  SECTION("because none is willing") {
    candidates.willing.clear();
  }
  SECTION("because only the first has returned after a stop of all") {
    candidates = {{kFar}, {kFar}};
  }
  SECTION("because no majority is reachable") {
    catalog.peers.clear();
  }
  leads_after(2000);
  CHECK(loans == before);
}

TEST_CASE_METHOD(ThreeVoters, "an unwilling node takes the shards of a dead one if none is willing", "[member]") {
  candidates.willing.clear();
  noted.in_sync.erase(kFar);
  catalog.peers.erase(kFirst);
  const std::size_t before = loans.count_of(kFar);
  leads_after(100);
  CHECK(loans.count_of(kFirst) == 0);
  CHECK(service_leader() == kJudge);
  CHECK(loans.count_of(kFar) <= before);
}

TEST_CASE_METHOD(ThreeVoters, "shards without a leader get one, as after an upgrade", "[member]") {
  loans = {.shards = std::vector<cluster::Loan>(256)};
  leads_after(100);
  for (const NodeId node : all) CHECK(loans.count_of(node) - 84 <= 3);
}

TEST_CASE_METHOD(ThreeVoters, "all shards follow shard 0 if leaders are not to spread", "[member]") {
  gathers = true;
  leads_after(100);
  CHECK(loans.count_of(kFirst) == 256);
  catalog.peers.erase(kFirst);
  leads_after(100);
  CHECK(loans.count_of(kFar) == 256);
}

TEST_CASE_METHOD(ThreeVoters, "the only voter leads all shards, fit or not", "[member]") {
  noted.copies = noted.in_sync = {kFar};
  candidates = {};
  leads_after(100);
  CHECK(loans.count_of(kFar) == 256);
}

TEST_CASE("the shards of a node that has restarted get a new epoch", "[member]") {
  const Loans before = assigned_to_three();
  Fitness fitness = all_of({1, 2, 3});
  fitness.first_epochs = {{NodeId{2}, LeaderEpoch{5}}, {NodeId{3}, LeaderEpoch{4}}};
  const Loans after = balance(before, fitness, LeaderEpoch{6});
  for (ShardId shard{0}; shard.value < 256; ++shard.value) {
    const cluster::Loan was = before.of(shard);
    CHECK(after.of(shard) == cluster::Loan{was.leader, was.leader == NodeId{2} ? LeaderEpoch{6} : was.epoch});
  }
}

TEST_CASE_METHOD(ThreeVoters, "a node that falls behind whenever it leads waits longer each time", "[member]") {
  REQUIRE(leads_after(5000));
  falls_behind_for_a_while();
  REQUIRE(leads_after(5000));
  for (const std::int64_t pause_ms : {30'000, 60'000, 120'000}) {
    falls_behind_for_a_while();
    CHECK(!leads_after(pause_ms));
    REQUIRE(leads_after(5000));
  }
  SECTION("but not when it has kept up for long") {
    REQUIRE(leads_after(600'000));
    falls_behind_for_a_while();
  }
  SECTION("nor when it has been away") {
    falls_behind_for_a_while();
    catalog.peers.erase(kFar);
    REQUIRE(!leads_after(1000));
    catalog.peers[kFar] = 1;
    REQUIRE(!leads_after(9000));  // for its clients, not for its falls
  }
  CHECK(leads_after(5000));
}

TEST_CASE_METHOD(ThreeVoters, "a node that has been away gets its share when clients dial it again", "[member]") {
  catalog.peers.erase(kFar);
  REQUIRE(!leads_after(1000));
  catalog.peers[kFar] = 1;
  CHECK(!leads_after(9000));
  CHECK(leads_after(1500));
}

TEST_CASE("each node leads a third of the shards, of all loops", "[member]") {
  const Loans loans = assigned_to_three();
  for (const NodeId node : {NodeId{1}, NodeId{2}, NodeId{3}}) {
    CHECK(loans.count_of(node) / 2 >= 42);
    for (const std::uint32_t loops : {2, 3, 4, 6}) {
      std::set<std::uint32_t> used;
      for (ShardId shard{128}; shard.value < 256; ++shard.value)
        if (loans.of(shard).leader == node) used.insert(shard.value % loops);
      CHECK(used.size() == loops);
    }
  }
  CHECK(balance(loans, all_of({1, 2, 3}), LeaderEpoch{6}) == loans);
}

TEST_CASE("only the shards of a node that is gone move, and they return when things have settled", "[member]") {
  const Loans before = assigned_to_three();
  const Loans without = balance(before, all_of({1, 3}, false), LeaderEpoch{6});
  for (ShardId shard{128}; shard.value < 256; ++shard.value)
    CHECK((without.of(shard) == before.of(shard)) == (before.of(shard).leader != NodeId{2}));
  CHECK(without.count_of(NodeId{2}) == 0);
  CHECK(balance(without, all_of({1, 3}), LeaderEpoch{7}) == without);
  CHECK(balance(without, all_of({1, 2, 3}, false), LeaderEpoch{7}) == without);
  const Loans first_batch = balance(without, all_of({1, 2, 3}), LeaderEpoch{7});
  CHECK(first_batch.count_of(NodeId{2}) == kLeadersOfBatch);
  const Loans second_batch = balance(first_batch, all_of({1, 2, 3}), LeaderEpoch{8});
  CHECK(balance(second_batch, all_of({1, 2, 3}), LeaderEpoch{9}).count_of(NodeId{2}) == before.count_of(NodeId{2}));
  CHECK(balance(without, {}, LeaderEpoch{7}) == without);
}

TEST_CASE("a node that is behind keeps what it has, and gets nothing", "[member]") {
  const Loans before = assigned_to_three();
  Fitness fitness = all_of({1, 3});
  fitness.may_get.erase(NodeId{3});
  const Loans after = balance(before, fitness, LeaderEpoch{6});
  CHECK(after.count_of(NodeId{3}) == before.count_of(NodeId{3}));
  CHECK(after.count_of(NodeId{1}) == 256 - before.count_of(NodeId{3}));
}

TEST_CASE("nobody leads who lacks a listener that a voter has", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{
      {NodeId{1}, "a:1", "a:2"}, {NodeId{2}, "b:1", ""}, {NodeId{3}, "c:1", "c:2"}};
  const std::vector<cluster::Borrower> words{{NodeId{1}, true}, {NodeId{2}, true}, {NodeId{3}}, {NodeId{4}, true}};
  CHECK(find_willing_leaders(words, brokers, {NodeId{1}, NodeId{2}}, NodeId{2}) == all_of({1}).may_get);
  CHECK(find_willing_leaders(words, brokers, {NodeId{2}}, NodeId{2}) == all_of({1, 2}).may_get);
}

TEST_CASE("nobody leads whose extensions differ from those of shard 0's leader", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{{NodeId{1}, "a:1", ""}, {NodeId{2}, "b:1", ""}};
  const cluster::Setup hooked{{"extensions", 7}};
  const std::vector<cluster::Borrower> words{{.node = NodeId{1}, .is_willing = true, .setup = hooked},
                                             {.node = NodeId{2}, .is_willing = true}};
  CHECK(find_willing_leaders(words, brokers, {}, NodeId{1}) == all_of({1}).may_get);
}

}  // namespace braid::member
