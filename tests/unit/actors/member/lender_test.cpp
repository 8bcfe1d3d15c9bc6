// Braid, Apache-2.0.
//
// Who borrows which shard, and that none is lent while a resident counts on it.
#include "actors/member/balancer.hpp"

#include <catch2/catch.hpp>

#include "runtime/random.hpp"

namespace braid::member {
namespace {

using cluster::Loans;
using cluster::PinnedShards;

Fitness all_of(std::initializer_list<std::int32_t> ids, bool is_settled = true) {
  Fitness fitness{.is_settled = is_settled, .voters = {NodeId{1}, NodeId{2}, NodeId{3}}};
  for (const std::int32_t id : ids) fitness.may_keep.emplace(id);
  fitness.may_get = fitness.may_keep;
  return fitness;
}

/// The upper half of 256, to three nodes.
Loans lent_to_three() {
  PinnedShards::Wanted asked;
  for (std::uint32_t shard = 128; shard < 256; ++shard) asked.released.emplace_back(shard);
  return balance({}, asked, all_of({1, 2, 3}), LeaderEpoch{5});
}

/// The data node's view of three that are in reach.
struct ThreeKeepers {
  static constexpr NodeId kFar{3};
  const std::set<NodeId> all = all_of({1, 2, 3}).may_get;
  cluster::ReplicaStatus catalog;
  cluster::DataNode noted{{NodeId{1}, 100}, false, 7, all, all};
  cluster::LaneStatus lanes{.own = cluster::Followers{all, all, all}, .borrowed = cluster::Followers{all, all, all}};
  Lender lender;
  Loans loans = lent_to_three();
  std::int64_t now_ms = 0;

  ThreeKeepers() {
    catalog.leader = catalog.replica = noted.replica;
    for (const NodeId node : all) catalog.roster.rows.push_back({{{node, 100}, {}, {}}});
    catalog.peers[NodeId{2}] = catalog.peers[kFar] = 1;
  }
  /// Whether the far node borrows after that long.
  bool borrows_after(std::int64_t ms) {
    for (const std::int64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += 100)
      loans = balance(loans, {}, lender.judge({catalog, noted, lanes}, all, loans, now_ms), LeaderEpoch{6});
    return loans.count_of(kFar) > 0;
  }
  void falls_behind_for_a_while(cluster::Followers& where) {
    where.in_sync.erase(kFar);
    noted.in_sync.erase(kFar);
    REQUIRE(!borrows_after(2000));
    noted.in_sync = where.in_sync = all;
  }
};

}  // namespace

TEST_CASE_METHOD(ThreeKeepers, "a node that is behind in what the data node has borrowed loses its loans", "[member]") {
  REQUIRE(borrows_after(5000));
  falls_behind_for_a_while(*lanes.borrowed);
  CHECK(borrows_after(5000));
}

TEST_CASE_METHOD(ThreeKeepers, "a node that falls behind whenever it borrows waits longer each time", "[member]") {
  REQUIRE(borrows_after(5000));
  falls_behind_for_a_while(*lanes.own);
  REQUIRE(borrows_after(5000));
  for (const std::int64_t pause_ms : {30'000, 60'000, 120'000}) {
    falls_behind_for_a_while(*lanes.own);
    CHECK(!borrows_after(pause_ms));
    REQUIRE(borrows_after(5000));
  }
  SECTION("but not when it has kept up for long") {
    REQUIRE(borrows_after(600'000));
    falls_behind_for_a_while(*lanes.own);
  }
  SECTION("nor when it has been away") {
    falls_behind_for_a_while(*lanes.own);
    catalog.peers.erase(kFar);
    REQUIRE(!borrows_after(1000));
    catalog.peers[kFar] = 1;
    REQUIRE(!borrows_after(9000));  // for its clients, not for its falls
  }
  CHECK(borrows_after(5000));
}

TEST_CASE_METHOD(ThreeKeepers, "a node that has been away gets its share when clients dial it again", "[member]") {
  catalog.peers.erase(kFar);
  REQUIRE(!borrows_after(1000));
  catalog.peers[kFar] = 1;
  CHECK(!borrows_after(9000));
  CHECK(borrows_after(1500));
}

TEST_CASE("each node borrows a third of the shards, of all loops", "[member]") {
  const Loans loans = lent_to_three();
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
  const Loans before = lent_to_three();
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
  const Loans before = lent_to_three();
  Fitness fitness = all_of({1, 3});
  fitness.may_get.erase(NodeId{3});
  const Loans after = balance(before, {}, fitness, LeaderEpoch{6});
  CHECK(after.count_of(NodeId{3}) == before.count_of(NodeId{3}));
  CHECK(after.count_of(NodeId{1}) == 128 - before.count_of(NodeId{3}));
}

TEST_CASE("a shard comes home when the data node has caught up with it, or its borrower cannot keep it", "[member]") {
  const Loans loans = lent_to_three();
  constexpr NodeId kDataNode{1}, kBorrower{2};
  ShardId shard{128};
  while (loans.of(shard).borrower != kBorrower) ++shard.value;
  const auto comes_home = [&](std::set<NodeId> in_sync, const Fitness& fitness) {
    PinnedShards::Wanted asked{.recalled = {shard}};
    hold_back_recalls(asked, loans, {{kBorrower, true, cluster::Followers{.in_sync = in_sync}}}, fitness, kDataNode);
    const Loans next = balance(loans, asked, fitness, LeaderEpoch{6});
    return !next.of(shard).borrower;
  };
  CHECK(comes_home({kDataNode, kBorrower}, all_of({1, 2, 3})));
  CHECK(!comes_home({kBorrower}, all_of({1, 2, 3})));
  CHECK(comes_home({kBorrower}, all_of({1, 3})));
}

TEST_CASE("nobody borrows who lacks a port that the data node has", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{
      {NodeId{1}, {}, "a:1", "a:2"}, {NodeId{2}, {}, "b:1", ""}, {NodeId{3}, {}, "c:1", "c:2"}};
  const std::vector<cluster::Borrower> words{{NodeId{1}, true}, {NodeId{2}, true}, {NodeId{3}}, {NodeId{4}, true}};
  CHECK(willing_borrowers(words, brokers, brokers[0], {}) == all_of({1}).may_get);
  CHECK(willing_borrowers(words, brokers, brokers[1], {}) == all_of({1, 2}).may_get);
}

TEST_CASE("nobody borrows whose extensions differ from the data node's", "[member]") {
  const std::vector<cluster::KafkaEndpoints> brokers{{NodeId{1}, {}, "a:1", ""}, {NodeId{2}, {}, "b:1", ""}};
  const cluster::Setup hooked{{"extensions", 7}};
  const std::vector<cluster::Borrower> words{{.node = NodeId{1}, .is_willing = true, .setup = hooked},
                                             {.node = NodeId{2}, .is_willing = true}};
  CHECK(willing_borrowers(words, brokers, brokers[0], hooked) == all_of({1}).may_get);
}

TEST_CASE("a shard that a pin has found at home is not lent before the pin ends", "[member]") {
  constexpr ShardId kShard{1};
  constexpr std::int64_t kHoldsMs = 40;
  const auto seed = GENERATE(range(1, 200));
  Random chance(static_cast<std::uint64_t>(seed));
  PinnedShards pins;
  pins.note_led(kShard, LeaderEpoch{0});
  Loans in_catalog, at_member, at_loop;
  std::vector<Loans> proposed;  // each may be committed at any time, if the catalog is as its proposer knew it
  std::int64_t promised_until_ms = 0;
  int promises = 0, loans = 0;
  for (std::int32_t now_ms = 1; now_ms < 5000; ++now_ms) {
    switch (chance.next() % 6) {
      case 0:
        if (now_ms / 200 % 2 == 0 || chance.next() % 20 == 0)
          if (pins.pin(kShard, now_ms + kHoldsMs)) {
            promised_until_ms = now_ms + kHoldsMs;
            ++promises;
          }
        break;
      case 1:
        pins.release(kShard, now_ms);
        break;
      case 2:
        if (proposed.empty() && at_member == in_catalog) pins.confirm(at_member);
        if (const Loans next = balance(at_member, pins.wanted(at_member), all_of({2}), LeaderEpoch{now_ms});
            next != at_member)
          proposed.push_back(next);
        break;
      case 3:
        if (proposed.empty()) break;
        if (const Loans& it = proposed[chance.next() % proposed.size()]; it.changes == in_catalog.changes + 1) {
          loans += it.of(kShard).borrower.has_value();
          in_catalog = it;
        }
        std::erase_if(proposed, [&](const Loans& it) { return it.changes <= in_catalog.changes; });
        break;
      case 4:
        at_member = in_catalog;
        break;
      default:
        if (const cluster::Loan loan = at_member.of(kShard); std::exchange(at_loop, at_member).of(kShard) != loan)
          pins.note_led(kShard, loan.borrower ? std::nullopt : std::optional(loan.epoch));
    }
    if (in_catalog.of(kShard).borrower && now_ms < promised_until_ms) FAIL("seed " << seed << ", at " << now_ms);
  }
  CHECK(std::min(promises, loans) > 5);
}

TEST_CASE("a state shard can be pinned at once until it has been released") {
  constexpr ShardId kState{7};
  PinnedShards pins;
  pins.set_state_shards(128);
  pins.note_led(kState, LeaderEpoch{0});
  CHECK(pins.pin(kState, 10));
  REQUIRE(pins.release(kState, 10));
  CHECK(pins.wanted({}).released == std::vector{kState});
  CHECK_FALSE(pins.pin(kState, 20));
  pins.confirm({});
  CHECK(pins.pin(kState, 20));
}

}  // namespace braid::member
