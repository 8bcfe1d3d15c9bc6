// Braid, Apache-2.0.
//
// Who keeps and borrows the shards that are apart, with leaders that do at once what they are told.
#include <catch2/catch.hpp>

#include "actors/member/balancer.hpp"

namespace braid::member {
namespace {

struct ShardsApart {
  static constexpr std::size_t kShards = 128;
  cluster::Loans loans{.shards = std::vector(kShards, cluster::Loan{NodeId{1}, LeaderEpoch{1}})};
  Fitness fitness{.may_keep = {NodeId{1}, NodeId{2}, NodeId{3}}};
  SetOutlook& now = fitness.sets;
  std::size_t copies = 0;

  /// A letter for the rack of each node.
  explicit ShardsApart(std::string_view racks, std::uint32_t state_shards = 0) {
    now = {
        .keeps_apart = true, .fallback = NodeId{1}, .keepers = fitness.may_keep, .keepers_in_sync = fitness.may_keep};
    now.state_shards = state_shards;
    for (const char rack : racks) join(rack);
    for (ShardId shard{0}; shard.value < kShards; ++shard.value) now.ripe.insert(shard);
    settle();
  }
  void join(char rack) {
    now.nodes.emplace(static_cast<std::int32_t>(now.nodes.size() + 1),
                      SetOutlook::Node{{rack}, true, true, true, true, true, true});
  }
  void fall_silent(NodeId node) { now.nodes.at(node) = {now.nodes.at(node).rack, false, true}; }

  /// Whether anything has changed.
  bool step() {
    const cluster::Loans before = std::exchange(loans, balance(loans, fitness, LeaderEpoch{2}));
    now.ripe.clear();
    now.reports.clear();
    return before != loans;
  }
  void report() {
    for (const auto& [shard, set] : loans.apart) {
      cluster::Followers found{set.wanted};
      found.voters.insert(loans.of(shard).leader);
      for (const NodeId node : found.members = found.voters) {
        copies += !set.found.voters.contains(node);
        if (now.nodes.contains(node) && now.nodes.at(node).is_reached) found.in_sync.insert(node);
      }
      now.reports[shard] = {{}, set.wanted, found};
    }
  }
  void settle() {
    copies = 0;
    for (int rounds = 0; report(), step(); ++rounds) REQUIRE(rounds < 100);
  }
  std::size_t kept_by(NodeId node) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(loans.apart, [&](auto& it) { return it.second.involves(node); }));
  }
  void is_even(std::size_t nodes) const {
    for (const auto& [id, node] : now.nodes) {
      if (!node.may_stay) continue;
      CHECK(kept_by(id) - 3 * kShards / nodes <= 1);
      CHECK(loans.count_of(id) + 1 - kShards / nodes <= 3);
    }
  }
  /// One that node 1 does not have.
  ShardId far_shard() const {
    return std::ranges::find_if(loans.apart, [](auto& it) { return !it.second.involves(NodeId{1}); })->first;
  }
};

TEST_CASE("each node that joins gets its share of replicas and loans, and little else is copied", "[member]") {
  ShardsApart it("aaa");
  for (std::int32_t id = 4; id <= 12; ++id) {
    CAPTURE(id);
    it.join('a');
    it.settle();
    it.is_even(it.now.nodes.size());
    CHECK(it.copies <= it.kept_by(NodeId{id}) * 11 / 10);
  }
}

TEST_CASE("state shards and topic shards are evened separately", "[member]") {
  const auto nodes = GENERATE(range(4, 10));
  const auto state_shards = GENERATE(32u, 64u);
  const ShardsApart it(std::string(static_cast<std::size_t>(nodes), 'a'), state_shards);
  for (const bool of_state : {true, false}) {
    std::map<NodeId, int> kept, led;
    for (const auto& [shard, set] : it.loans.apart) {
      if ((shard.value < state_shards) != of_state) continue;
      for (const NodeId node : set.wanted) ++kept[node];
      ++led[it.loans.of(shard).leader];
    }
    const auto shards = static_cast<int>(of_state ? state_shards : ShardsApart::kShards - state_shards);
    for (const auto& [id, node] : it.now.nodes) {
      CAPTURE(nodes, state_shards, of_state, id.value);
      CHECK(std::abs(kept[id] - 3 * shards / nodes) <= 1);
      CHECK(std::abs(led[id] - shards / nodes) <= 2);
    }
  }
}

TEST_CASE("replica sets are spread over racks before they are over nodes", "[member]") {
  const ShardsApart it("aaabbc");
  CHECK(it.kept_by(NodeId{6}) == 128);
  for (const std::int32_t id : {4, 5}) CHECK(it.kept_by(NodeId{id}) == 64);
  for (const std::int32_t id : {1, 2, 3}) CHECK(it.kept_by(NodeId{id}) - 42 <= 1);
}

TEST_CASE("a node that is away loses its loans, and one that is drained or removed its replicas", "[member]") {
  ShardsApart it("aaaaaa");
  const NodeId last{6};
  it.fall_silent(last);
  it.settle();
  CHECK(it.loans.count_of(last) == 0);
  CHECK(it.copies == 0);
  GENERATE(true, false) ? void(it.now.nodes.erase(last)) : void(it.now.nodes.at(last).may_stay = false);
  it.settle();
  CHECK(it.kept_by(last) == 0);
  CHECK(it.loans.generations.empty());
  it.is_even(5);
}

TEST_CASE("every node coordinates groups, however few of the state shards do", "[member]") {
  const auto first = static_cast<std::uint32_t>(GENERATE(0, 1, 30, 120));
  ShardsApart it("aaa", ShardsApart::kShards);
  for (ShardId shard{first}; shard.value < first + 8; ++shard.value) it.now.coordinators.insert(shard);
  for (std::size_t nodes = 4; nodes <= 6; ++nodes) {
    it.join('a');
    it.settle();
    it.is_even(nodes);
    std::set<NodeId> leaders;
    for (const ShardId shard : it.now.coordinators) leaders.insert(it.loans.of(shard).leader);
    CHECK(leaders.size() == nodes);
  }
}

TEST_CASE("a new node takes neither the lead nor the leader's replica of records in memory", "[member]") {
  ShardsApart it("aaaa");
  const cluster::Loans before = it.loans;
  for (const auto& each : it.loans.apart) it.now.in_memory.insert(each.first);
  it.join('a');
  it.settle();
  CHECK(it.kept_by(NodeId{5}) > 0);
  CHECK(it.loans.shards == before.shards);
}

TEST_CASE("the heir of a shard has its longest log, and is chosen when all that are left have spoken", "[member]") {
  ShardsApart it("aaaaaaa");
  const ShardId shard{0};
  const std::set five{NodeId{3}, NodeId{4}, NodeId{5}, NodeId{6}, NodeId{7}};
  it.loans.apart = {{shard, {five, {five, {NodeId{3}}, five}}}};
  for (const std::int32_t id : {5, 6, 7}) it.now.nodes.erase(NodeId{id});
  it.now.nodes.at(NodeId{3}).remains[shard] = {Term{2}, RaftIndex{8}};
  it.step();
  CHECK(it.loans.generations.empty());
  it.now.nodes.at(NodeId{4}).remains[shard] = {Term{2}, RaftIndex{9}};
  it.step();
  CHECK(it.loans.of(shard).leader == NodeId{4});
  it.now.nodes.erase(NodeId{4});
  it.step();
  CHECK(it.loans.of(shard).leader == NodeId{3});
}

TEST_CASE("the loan of a stalled shard goes round its voters", "[member]") {
  ShardsApart it("aaaaaa");
  const ShardId shard = it.far_shard();
  for (int round = 0; round < 3; ++round) {
    std::set<NodeId> tried;
    for (int turn = 0; turn < 3; ++turn) {
      it.now.stalled = {shard};
      it.step();
      it.now.stalled.clear();
      CHECK_FALSE(it.step());
      tried.insert(it.loans.of(shard).leader);
    }
    CHECK(tried == it.loans.set_of(shard)->wanted);
  }
}

TEST_CASE("the only voter that stays leads a move, unless it declines as one with damage does", "[member]") {
  const bool declines = GENERATE(false, true);
  ShardsApart it("aaaaa");
  const ShardId shard{0};
  const NodeId stays = it.loans.of(shard).leader;
  cluster::ReplicaSet& set = it.loans.apart.at(shard);
  set.wanted = {stays};
  for (auto& [id, node] : it.now.nodes)
    set.found.voters.contains(id) ? void(node.is_fit = false) : void(set.wanted.insert(id));
  it.now.nodes.at(stays).declines = declines;
  it.step();
  CHECK((it.loans.of(shard).leader == stays) == !declines);
}

TEST_CASE("only shards whose majority was removed are founded anew, by the replica that is left", "[member]") {
  ShardsApart it("aaaaaa");
  const cluster::Loans before = it.loans;
  for (const std::int32_t id : {4, 5}) it.fall_silent(NodeId{id});
  it.step();
  CHECK(it.loans.generations.empty());
  for (const std::int32_t id : {4, 5}) it.now.nodes.erase(NodeId{id});
  it.step();
  CHECK(it.loans.generations.empty());
  for (auto& [id, node] : it.now.nodes)
    for (const auto& [shard, set] : before.apart) node.remains[shard] = {};
  it.step();
  CHECK_FALSE(it.loans.generations.empty());
  for (const auto& [shard, set] : before.apart) {
    CHECK(it.loans.generations.contains(shard) == (set.involves(NodeId{4}) && set.involves(NodeId{5})));
    CHECK(set.involves(it.loans.of(shard).leader));
  }
  it.settle();
  it.is_even(4);
}

}  // namespace
}  // namespace braid::member
