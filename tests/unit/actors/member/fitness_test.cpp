// Braid, Apache-2.0.
//
// Which nodes are fit to lead, and what the balancer makes of that.
#include "actors/member/balancer.hpp"

#include <catch2/catch.hpp>

namespace braid::member {
namespace {

using cluster::Loans;
using cluster::Pins;

Fitness all_of(std::initializer_list<std::int32_t> ids, bool is_settled = true) {
  Fitness fitness{.is_settled = is_settled, .voters = {NodeId{1}, NodeId{2}, NodeId{3}}};
  for (const std::int32_t id : ids) fitness.may_keep.emplace(id);
  fitness.may_get = fitness.may_keep;
  return fitness;
}

/// The upper half of 256, to three nodes.
Loans assigned_to_three() {
  Pins asked;
  for (std::uint32_t shard = 128; shard < 256; ++shard) asked.released.emplace(shard);
  return balance({}, asked, all_of({1, 2, 3}), LeaderEpoch{5});
}

/// Node 1 is the data node, and node 2 leads the catalog and judges.
struct ThreeVoters {
  static constexpr NodeId kData{1}, kJudge{2}, kFar{3};
  const std::set<NodeId> all = all_of({1, 2, 3}).may_get;
  cluster::ReplicaStatus catalog;
  cluster::DataNode noted{{kData, 100}, false, 7, all, all};
  std::set<NodeId> willing = all;
  std::map<NodeId, std::set<NodeId>> in_sync{{kData, all}, {kJudge, all}, {kFar, all}};  ///< As each leader reports.
  bool is_served = true;
  FitnessWatch watch;
  Pins pins;
  Loans loans = assigned_to_three();
  std::int64_t now_ms = 0;

  ThreeVoters() {
    catalog.leader = catalog.replica = {kJudge, 100};
    for (const NodeId node : all) catalog.roster.rows.push_back({{{node, 100}, {}, {}}});
    catalog.peers[kData] = catalog.peers[kFar] = 1;
  }
  /// Whether the far node leads any shard after that long.
  bool leads_after(std::int64_t ms) {
    std::vector<cluster::Borrower> reports;
    reports.reserve(in_sync.size());
    for (const auto& [leader, nodes] : in_sync) reports.push_back({leader, true, cluster::Followers{all, nodes, all}});
    const Situation now{.catalog = catalog, .noted = noted, .is_served = is_served};
    for (const std::int64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += 100)
      loans = balance(loans, pins, watch.judge(now, reports, willing, loans, now_ms), LeaderEpoch{6});
    return loans.count_of(kFar) > 0;
  }
  void falls_behind_for_a_while(NodeId leader = kData) {
    in_sync[leader].erase(kFar);
    noted.in_sync.erase(kFar);
    REQUIRE(!leads_after(2000));
    noted.in_sync = in_sync[leader] = all;
  }
};

}  // namespace

TEST_CASE_METHOD(ThreeVoters, "a node that is behind any other leader loses its shards", "[member]") {
  REQUIRE(leads_after(5000));
  falls_behind_for_a_while(GENERATE(kData, kJudge));
  CHECK(leads_after(5000));
}

TEST_CASE_METHOD(ThreeVoters, "a leader that nobody hears takes no shard from the others", "[member]") {
  const Loans before = loans;
  in_sync[kFar] = {kFar};
  CHECK(leads_after(5000));
  CHECK(loans == before);
}

TEST_CASE_METHOD(ThreeVoters, "of two leaders that miss each other, the data node keeps its shards", "[member]") {
  in_sync[kData].erase(kFar);
  in_sync[kFar].erase(kData);
  const std::size_t before = loans.count_of(kData);
  CHECK(!leads_after(2000));
  CHECK(loans.count_of(kData) > before);
}

TEST_CASE_METHOD(ThreeVoters, "the shards of a dead data node move before it has a successor", "[member]") {
  catalog.peers.erase(kData);
  REQUIRE(leads_after(100));
  CHECK(loans.count_of(kJudge) + loans.count_of(kFar) == 128);
}

TEST_CASE_METHOD(ThreeVoters, "no shard moves to or from a data node that does not serve yet", "[member]") {
  const Loans before = loans;
  is_served = false;
  pins = {.pinned = {ShardId{200}}, .released = {ShardId{1}}};
  SECTION("because of a pin") {}
  SECTION("or because no node is fit") {
    willing.clear();
  }
  SECTION("nor to the first node that returns") {
    willing = {kFar};
  }
  REQUIRE(leads_after(5000));
  CHECK(loans == before);
  is_served = true;
  leads_after(100);
  CHECK_FALSE(loans.of(ShardId{200}).borrower);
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
    CHECK(loans.count_of(node) / 2 == 21);
    for (const std::uint32_t loops : {2, 3, 4, 6}) {
      std::set<std::uint32_t> used;
      for (ShardId shard{128}; shard.value < 256; ++shard.value)
        if (loans.of(shard).borrower == node) used.insert(shard.value % loops);
      CHECK(used.size() == loops);
    }
  }
  CHECK(balance(loans, {}, all_of({1, 2, 3}), LeaderEpoch{6}) == loans);
}

TEST_CASE("only the shards of a node that is gone move, and they return when things have settled", "[member]") {
  const Loans before = assigned_to_three();
  const Loans without = balance(before, {}, all_of({1, 3}, false), LeaderEpoch{6});
  for (ShardId shard{128}; shard.value < 256; ++shard.value)
    CHECK((without.of(shard) == before.of(shard)) == (before.of(shard).borrower != NodeId{2}));
  CHECK(without.borrowers() == all_of({1, 3}).may_get);
  CHECK(balance(without, {}, all_of({1, 3}), LeaderEpoch{7}) == without);
  CHECK(balance(without, {}, all_of({1, 2, 3}, false), LeaderEpoch{7}) == without);
  const Loans first_batch = balance(without, {}, all_of({1, 2, 3}), LeaderEpoch{7});
  CHECK(first_batch.count_of(NodeId{2}) == kLeadersOfBatch);
  CHECK(balance(first_batch, {}, all_of({1, 2, 3}), LeaderEpoch{8}).count_of(NodeId{2}) == before.count_of(NodeId{2}));
  CHECK(balance(without, {}, {}, LeaderEpoch{7}).borrowers().empty());
}

TEST_CASE("a node that is behind keeps what it has, and gets nothing", "[member]") {
  const Loans before = assigned_to_three();
  Fitness fitness = all_of({1, 3});
  fitness.may_get.erase(NodeId{3});
  const Loans after = balance(before, {}, fitness, LeaderEpoch{6});
  CHECK(after.count_of(NodeId{3}) == before.count_of(NodeId{3}));
  CHECK(after.count_of(NodeId{1}) == 128 - before.count_of(NodeId{3}));
}

TEST_CASE("a shard returns when the data node has caught up with it, or its leader cannot keep it", "[member]") {
  const Loans loans = assigned_to_three();
  constexpr NodeId kDataNode{1}, kLeader{2};
  ShardId shard{128};
  while (loans.of(shard).borrower != kLeader) ++shard.value;
  const auto returns = [&](const std::set<NodeId>& in_sync, const Fitness& fitness) {
    Pins asked{.pinned = {shard}};
    hold_back_pins(asked, loans, {{kLeader, true, cluster::Followers{.in_sync = in_sync}}}, fitness, kDataNode);
    const Loans next = balance(loans, asked, fitness, LeaderEpoch{6});
    return !next.of(shard).borrower;
  };
  CHECK(returns({kDataNode, kLeader}, all_of({1, 2, 3})));
  CHECK(!returns({kLeader}, all_of({1, 2, 3})));
  CHECK(returns({kLeader}, all_of({1, 3})));
}

TEST_CASE("nobody leads who lacks a port that the data node has", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{
      {NodeId{1}, {}, "a:1", "a:2"}, {NodeId{2}, {}, "b:1", ""}, {NodeId{3}, {}, "c:1", "c:2"}};
  const std::vector<cluster::Borrower> words{{NodeId{1}, true}, {NodeId{2}, true}, {NodeId{3}}, {NodeId{4}, true}};
  CHECK(find_willing_leaders(words, brokers, brokers[0], {}) == all_of({1}).may_get);
  CHECK(find_willing_leaders(words, brokers, brokers[1], {}) == all_of({1, 2}).may_get);
}

TEST_CASE("nobody leads whose extensions differ from the data node's", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{{NodeId{1}, {}, "a:1", ""}, {NodeId{2}, {}, "b:1", ""}};
  const cluster::Setup hooked{{"extensions", 7}};
  const std::vector<cluster::Borrower> words{{.node = NodeId{1}, .is_willing = true, .setup = hooked},
                                             {.node = NodeId{2}, .is_willing = true}};
  CHECK(find_willing_leaders(words, brokers, brokers[0], hooked) == all_of({1}).may_get);
}

}  // namespace braid::member
