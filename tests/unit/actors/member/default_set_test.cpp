// Braid, Apache-2.0.
//
// Which nodes replicate the shards, and what a member says of that, in situations that real processes get into only by
// accident.
#include "actors/member/default_set.hpp"

#include <catch2/catch.hpp>

#include "actors/admin/node_admin.hpp"
#include "actors/member/directions.hpp"
#include "actors/node/node.hpp"
#include "actors/node/stall_guard.hpp"
#include "cluster/member_link.hpp"
#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::member {
namespace {

cluster::ReplicaId replica_of(std::int32_t node) {
  return {NodeId{node}, 100};
}
std::set<NodeId> nodes_of(std::initializer_list<std::int32_t> ids) {
  std::set<NodeId> nodes;
  for (const std::int32_t id : ids) nodes.emplace(id);
  return nodes;
}

/// As the catalog's leader `own` sees it.
cluster::ReplicaStatus catalog_of(std::int32_t own, const std::set<NodeId>& enrolled, const std::set<NodeId>& reached) {
  cluster::ReplicaStatus status;
  status.leader = status.replica = replica_of(own);
  for (const NodeId node : enrolled) status.roster.rows.push_back({{replica_of(node.value), {}, {}}});
  for (const NodeId node : reached) status.peers[node] = 1;
  return status;
}

const cluster::DefaultSet first_of_three{replica_of(1), false, 7, nodes_of({1, 2, 3}), nodes_of({1, 2, 3})};

/// Two shards of generation 7, with these leaders.
cluster::Loans led_by(std::int32_t first, std::int32_t second) {
  return {.generation = 7, .shards = {{NodeId{first}, LeaderEpoch{5}}, {NodeId{second}, LeaderEpoch{5}}}};
}
cluster::Borrower report_of(std::int32_t node, const cluster::Followers& followers) {
  return {.node = NodeId{node}, .followers = followers, .generation = 7};
}

}  // namespace

TEST_CASE("the default set is what the leaders of all its shards report", "[member]") {
  const auto three = nodes_of({1, 2, 3}), four = nodes_of({1, 2, 3, 4});
  const auto catalog = catalog_of(4, four, three);
  const auto next_after = [&](const std::vector<cluster::Borrower>& reports) {
    return next_default_set({catalog, first_of_three}, led_by(1, 2), reports);
  };
  const cluster::Borrower ahead = report_of(1, {four, nodes_of({1, 2, 4}), four});
  CHECK(next_after({ahead, report_of(2, {three, three, four})}) ==
        cluster::DefaultSet{replica_of(1), false, 7, three, nodes_of({1, 2}), nodes_of({4})});
  CHECK(next_after({ahead, report_of(2, {four, four, four})}).copies == four);
  // Node 3 leads nothing, and node 2 has not reported.
  CHECK(next_after({ahead, report_of(3, {four, {}, four})}) ==
        cluster::DefaultSet{replica_of(1), false, 7, three, nodes_of({1, 2})});
  cluster::Borrower outdated = ahead;
  outdated.generation = 6;
  CHECK(next_after({outdated}) == first_of_three);
}

TEST_CASE("the one that is left of two voters begins a new generation without a loss", "[member]") {
  cluster::DefaultSet noted{replica_of(1), false, 7, nodes_of({1, 2}), nodes_of({1, 2})};
  const auto catalog = catalog_of(2, nodes_of({2}), {});
  const Situation now{.catalog = catalog, .noted = noted, .chance = 8};
  CHECK(next_default_set(now, led_by(1, 1), {}) == cluster::DefaultSet{replica_of(2), false, 8});
  noted.in_sync = nodes_of({1});
  CHECK(next_default_set(now, led_by(1, 1), {}).is_heir);
}

TEST_CASE("a new cluster serves when most of its replicas vote", "[member]") {
  const auto catalog = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  cluster::DefaultSet noted{replica_of(1), false, 7, nodes_of({1})};
  const Situation now{.catalog = catalog, .noted = noted, .has_served = false};
  CHECK_FALSE(order_for(now, {}, true).may_serve);
  CHECK(order_for({catalog, noted}, {}, true).may_serve);
  noted.copies = nodes_of({1, 3});
  CHECK(order_for(now, {}, true).may_serve);
}

TEST_CASE("the second of two is counted on from when it was first in sync, and until it is removed", "[member]") {
  cluster::DefaultSet noted{replica_of(1), false, 7, nodes_of({1}), nodes_of({1})};
  const auto is_counted_on = [&](const std::set<NodeId>& nodes, bool is_behind) {
    const auto catalog = catalog_of(1, nodes, {});
    cluster::Borrower report = report_of(1, {noted.copies, noted.copies, nodes});
    report.is_second_behind = is_behind;
    noted = next_default_set({catalog, noted}, led_by(1, 1), {report});
    return noted.was_second_filled;
  };
  CHECK_FALSE(is_counted_on(nodes_of({1, 2, 3}), false));
  CHECK_FALSE(is_counted_on(nodes_of({1, 2}), true));
  CHECK(is_counted_on(nodes_of({1, 2}), false));
  CHECK(is_counted_on(nodes_of({1, 2}), true));
  CHECK(is_counted_on(nodes_of({1, 2, 3}), false));
  CHECK_FALSE(is_counted_on(nodes_of({1}), false));
}

TEST_CASE("lanes are told who may come back, and which shards they found", "[member]") {
  const auto catalog = catalog_of(1, nodes_of({1, 2, 4}), nodes_of({2}));
  const cluster::DefaultSet heir{replica_of(1), true, 8};
  const cluster::Loans loans{.shards = {{}, {NodeId{1}}, {NodeId{1}}, {NodeId{2}}},
                             .apart = {{ShardId{1}, {{}, {nodes_of({1, 2, 4})}}}, {ShardId{2}, {}}, {ShardId{3}, {}}},
                             .generations = {{ShardId{1}, 7}, {ShardId{2}, 9}, {ShardId{3}, 9}}};
  const cluster::LaneOrder order = order_for({catalog, heir}, loans, true);
  CHECK(order.enrolled == nodes_of({1, 2, 4}));
  CHECK(order.founding_of(ShardId{0}) == cluster::Founding{8, true});
  CHECK(order.founding_of(ShardId{1}) == cluster::Founding{7, false});
  CHECK(order.founding_of(ShardId{2}) == cluster::Founding{9, true});
  CHECK(order.founding_of(ShardId{3}) == cluster::Founding{9, false});
  CHECK_FALSE(order_for({catalog, heir}, loans, false).founds);
}

TEST_CASE("while a majority of the copies belongs to the cluster, nobody founds the shards anew", "[member]") {
  for (const auto& copies : {nodes_of({1}), nodes_of({1, 2}), nodes_of({1, 2, 3})})
    for (const std::int32_t own : {1, 2, 4})
      for (unsigned bits = 0; bits < 8; ++bits) {
        auto catalog = catalog_of(own, nodes_of({1, 2, 3, 4}), bits & 1 ? nodes_of({2, 3}) : nodes_of({}));
        if (bits & 2) catalog.roster.rows.front().card.replica.incarnation = 101;  // it has come back empty
        const cluster::DefaultSet noted{replica_of(1), false, 7, copies, copies};
        const cluster::Borrower report{.node = NodeId{1}, .lacks_copies = (bits & 4) != 0, .generation = 7};
        CHECK(next_default_set({catalog, noted, NodeId{1}, 8}, led_by(1, 1), {report}).generation == 7);
      }
}

TEST_CASE("when a majority of the copies is removed, the one that is left is the heir, and is waited for", "[member]") {
  const auto next_with = [](const std::set<NodeId>& enrolled, const std::set<NodeId>& reached) {
    return next_default_set({.catalog = catalog_of(4, enrolled, reached), .noted = first_of_three, .chance = 8}, {},
                            {});
  };
  CHECK(next_with(nodes_of({3, 4, 5}), nodes_of({3, 5})) ==
        cluster::DefaultSet{.founder = replica_of(3), .is_heir = true, .generation = 8, .heirs = 1});
  CHECK(next_with(nodes_of({3, 4, 5}), nodes_of({5})) == first_of_three);
  CHECK(next_with(nodes_of({4, 5}), nodes_of({5})) ==
        cluster::DefaultSet{.founder = replica_of(4), .is_heir = true, .generation = 8, .heirs = 1});
}

TEST_CASE("three nodes keep the shards: those that have them, and then voters", "[member]") {
  auto catalog = catalog_of(1, nodes_of({1, 3, 4, 5}), {});
  catalog.members.voters = {replica_of(1), replica_of(5)};
  CHECK(choose_keepers({catalog, first_of_three}) == nodes_of({1, 3, 5}));
  CHECK(choose_keepers({catalog, {replica_of(1)}}).empty());
  CHECK(choose_keepers({{}, first_of_three}).empty());
}

TEST_CASE("a keeper that is in sync stays until those that are catching up are too", "[member]") {
  const auto four = nodes_of({1, 2, 3, 4}), others = nodes_of({1, 3, 4});
  const auto keepers_with = [&](const std::set<NodeId>& in_sync, const std::set<NodeId>& reached) {
    return choose_keepers({.catalog = catalog_of(1, four, reached),
                           .noted = {replica_of(1), false, 7, four, in_sync},
                           .wishes = {.drained = nodes_of({2})}});
  };
  CHECK(keepers_with(nodes_of({1, 2, 3}), four) == four);
  CHECK(keepers_with(four, four) == others);
  CHECK(keepers_with(nodes_of({1, 3}), four) == others);
  CHECK(keepers_with(nodes_of({1, 2, 4}), nodes_of({2, 4})) == others);  // nobody knows when 3 is back
}

TEST_CASE("replicas move one at a time, each added before another goes", "[member]") {
  auto catalog = catalog_of(1, nodes_of({1, 2, 3, 4, 5, 6}), nodes_of({1, 2, 3, 4, 5, 6}));
  cluster::Wishes wishes;
  std::size_t replicas = 3;
  std::set<NodeId> expected;
  SECTION("to where they are wished") {
    wishes.replicas = {NodeId{6}, NodeId{5}, NodeId{4}};
    expected = nodes_of({4, 5, 6});
  }
  SECTION("away from drained nodes") {
    wishes.drained = nodes_of({1, 3, 4});
    expected = nodes_of({2, 5, 6});
  }
  SECTION("but not to fewer than there are to be") {
    wishes.drained = nodes_of({1, 4, 5, 6});
    expected = nodes_of({1, 2, 3});
  }
  SECTION("into all racks") {
    for (auto& row : catalog.roster.rows)
      row.card.traits.rack = std::string(1, "aaaabc"[row.card.replica.node.value - 1]);
    expected = nodes_of({1, 5, 6});
  }
  SECTION("evenly, where they are more than the racks") {
    for (auto& row : catalog.roster.rows)
      row.card.traits.rack = std::string(1, "aaabcc"[row.card.replica.node.value - 1]);
    replicas = 5;
    expected = nodes_of({1, 2, 4, 5, 6});
  }
  SECTION("to nodes with the role") {
    for (const std::size_t row : {1, 3}) catalog.roster.rows[row].card.traits.is_journal = false;
    expected = nodes_of({1, 3, 5});
  }
  SECTION("but not to fewer than three") {
    for (const std::size_t row : {1, 2, 3, 4}) catalog.roster.rows[row].card.traits.is_journal = false;
    expected = nodes_of({1, 2, 6});
  }
  SECTION("to more") {
    replicas = 5;
    expected = nodes_of({1, 2, 3, 4, 5});
  }
  auto noted = first_of_three;
  for (int round = 0; round < 20; ++round) {
    const Situation now{
        .catalog = catalog, .noted = noted, .service_leader = NodeId{1}, .wishes = wishes, .replicas = replicas};
    const auto keepers = choose_keepers(now);
    REQUIRE(keepers.size() >= 3);
    REQUIRE((std::ranges::includes(keepers, noted.copies) ||
             (std::ranges::includes(noted.copies, keepers) && keepers.size() + 1 == noted.copies.size())));
    noted = next_default_set(now, led_by(1, 1), {report_of(1, {keepers, keepers, keepers})});
  }
  CHECK(noted.copies == expected);
}

TEST_CASE("a drain is not done while the catalog needs the node for its majority", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3, 4, 5}), nodes_of({2, 3, 4, 5}));
  status.replica.members.voters = {replica_of(1), replica_of(2), replica_of(3)};
  status.default_set = cluster::DefaultSet{replica_of(1), false, 7, nodes_of({1, 4, 5}), nodes_of({1, 4, 5})};
  status.wishes.drained = nodes_of({3});
  CHECK(status.is_drained_empty(NodeId{3}));
  SECTION("beside another drain") {
    status.wishes.drained = nodes_of({2, 3});
  }
  SECTION("beside a failure") {
    status.replica.peers.erase(NodeId{2});
  }
  CHECK_FALSE(status.is_drained_empty(NodeId{3}));
}

TEST_CASE("a keeper that is behind is a problem also when the cluster has shrunk to two", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2}), nodes_of({2}));
  status.default_set = cluster::DefaultSet{replica_of(1), false, 7, nodes_of({1, 2}), nodes_of({1, 2})};
  CHECK(status.problems().empty());
  status.default_set->in_sync = nodes_of({1});
  REQUIRE(status.problems().size() == 1);
  CHECK(status.problems().front().ends_with("1 of 2 nodes have all of them and are in sync; node 2 is behind"));
}

TEST_CASE("a keeper that is behind is a problem also when one of the three has given up the role", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.replica.roster.rows.back().card.traits.is_journal = false;
  status.default_set = first_of_three;
  CHECK(status.problems().empty());
  status.default_set->in_sync = nodes_of({1, 3});
  REQUIRE(status.problems().size() == 1);
  CHECK(status.problems().front().ends_with("node 2 is behind"));
}

TEST_CASE("a cluster is not healthy before the leader of shard 0 has started its services", "[member]") {
  braid::test::KafkaWorld world;
  Services& services = world.node().services(0);
  NodeAdmin admin({&services}, services, world.settings());
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.default_set = first_of_three;
  services.loans = status.loans =
      std::make_shared<const cluster::Loans>(cluster::Loans{.others = {NodeId{3}, LeaderEpoch{7}}});
  const auto state_when_served_by = [&](std::int32_t node, std::int32_t epoch) {
    status.service_host = {NodeId{node}, LeaderEpoch{epoch}};
    services.member->show(status);
    return admin.describe_cluster().text("state");
  };
  CHECK(state_when_served_by(2, 8) == "degraded");
  CHECK(state_when_served_by(3, 6) == "degraded");
  CHECK(state_when_served_by(3, 8) == "healthy");
}

TEST_CASE("a node that serves is up, whatever it has to say of clocks", "[member]") {
  braid::test::KafkaWorld world;
  Services& services = world.node().services(0);
  NodeAdmin admin({&services}, services, world.settings());
  const std::int32_t own = world.settings().node_id;
  cluster::MemberStatus status;
  status.replica = catalog_of(own, nodes_of({own}), {});
  status.replica.sentence = "the clock of node 3 is more than a minute ahead of this node's";
  for (const cluster::Phase phase : {cluster::Phase::member, cluster::Phase::joining}) {
    status.replica.phase = phase;
    services.member->show(status);
    const Json described = admin.describe_cluster();
    CHECK(described.items("nodes").front().text("state") == (phase == cluster::Phase::member ? "up" : "waiting"));
    CHECK(described.items("nodes").front().text("note") == status.replica.sentence);
  }
}

namespace {
struct LeasedNetwork final : HoldingNetwork {
  Result<std::unique_ptr<Listener>, std::string> listen(const std::string&, std::uint16_t, Accepted) override {
    return Unexpected{std::string("it has no ports")};
  }
  void connect(const std::string&, std::uint16_t, std::int64_t, Connected) override {}
  void read_until(std::int64_t ms) override { until_ms = ms; }
  bool holds_back() const override { return false; }
  void when_read_on(std::function<void()>) override {}
  std::int64_t until_ms = INT64_MAX;
};
}  // namespace

TEST_CASE("a node that begins keeps its clients waiting only for a leader of the catalog that is in reach",
          "[member]") {
  const bool is_in_reach = GENERATE(true, false);
  LeasedNetwork network;
  SimWorld world({.seed = 1});
  Loop& loop = world.add_node("one").loop();
  const auto link = std::make_shared<cluster::MemberLink>();
  link->connect([](auto) {});  // a question that waited for a member would keep it for ever
  cluster::ReadBarrier barrier(loop, *link);
  StallGuard guard(loop, network, *link, barrier);
  cluster::MemberStatus status{};
  status.replica.leader.emplace().node = NodeId{2};
  status.replica.peers[NodeId{is_in_reach ? 2 : 3}] = 0;
  link->show(status);
  world.on(loop, [&] { guard.look(); });
  CHECK((network.until_ms <= loop.now_ms()) == is_in_reach);
}

TEST_CASE("what a node waits for does not hide what is wrong with its catalog", "[member]") {
  cluster::MemberStatus status;
  status.awaited = "it waits";
  status.replica.sentence = "it is contradicted";
  CHECK(status.problems() == std::vector<std::string>{"it waits", "it is contradicted"});
  status.awaited = status.replica.sentence;
  CHECK(status.problems().size() == 1);
}

TEST_CASE("it is a problem when only drained nodes are left for clients", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  for (auto& row : status.replica.roster.rows) row.card.traits.is_meta = false;
  status.wishes.drained = nodes_of({1, 2});
  CHECK(status.problems().empty());
  status.replica.roster.rows.pop_back();
  REQUIRE(status.problems().size() == 1);
  CHECK_THAT(status.problems().front(), Catch::Contains("braid node undrain"));
  for (auto& row : status.replica.roster.rows) row.card.traits.is_broker = false;
  CHECK(status.problems().empty());
}

TEST_CASE("it is a problem when the nodes that are not drained have no majority", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.replica.members.voters = {replica_of(1), replica_of(2), replica_of(3)};
  status.wishes.drained = nodes_of({1});
  CHECK(status.problems().empty());
  status.wishes.drained = nodes_of({1, 2});
  REQUIRE(status.problems().size() == 1);
  CHECK_THAT(status.problems().front(), Catch::Contains("too many nodes are drained"));
  CHECK_THAT(std::string{status.drain_obstacle(NodeId{2})}, Catch::Contains("needs its vote"));
}

TEST_CASE("no client is sent to a coordinator that is unreachable", "[member]") {
  braid::test::KafkaWorld world;
  auto& client = world.client();
  kafka::FindCoordinatorRequest find;
  find.key = kafka::Text("g");
  const auto coordinator = [&] { return client.call<kafka::FindCoordinatorResponse>(find, 0).node_id; };
  REQUIRE(coordinator() == world.settings().node_id);
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.default_set = first_of_three;
  status.brokers.push_back({NodeId{3}, "three:9092"});
  status.loans = std::make_shared<const cluster::Loans>(cluster::Loans{.others = {NodeId{3}, LeaderEpoch{7}}});
  for (std::size_t loop = 0; loop < world.node().loops(); ++loop) world.node().services(loop).loans = status.loans;
  world.node().services(0).member->show(status);
  CHECK(coordinator() == 3);
  status.replica.peers.erase(NodeId{3});
  world.node().services(0).member->show(status);
  CHECK(coordinator() == -1);
}

TEST_CASE("an operator's word that the shards would never follow is refused", "[member]") {
  using DirectionKind = cluster::Direction::Kind;
  const NodeId one{1}, two{2}, three{3};
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.default_set = first_of_three;
  status.loans = std::make_shared<const cluster::Loans>(led_by(1, 1));
  const auto is_taken = [&](const cluster::Direction& direction) {
    cluster::Facts facts;
    const auto store = std::move(*CatalogStore::open({":memory:", {}}));
    facts.follow(store->apply(std::vector{encode(InitializeCatalog{"c", 1}), facts.note(*status.default_set)})->change);
    facts.follow(store->apply(std::vector{facts.note(*status.loans), facts.note(status.wishes)})->change);
    return command_for(direction, status, facts).has_value();
  };
  cluster::Direction direction{DirectionKind::lead, {three}};
  SECTION("a transfer to a keeper that has given up the role") {
    REQUIRE(is_taken(direction));
    status.replica.roster.rows.back().card.traits.is_journal = false;
  }
  SECTION("an order with a keeper that is drained") {
    direction = cluster::Direction{DirectionKind::order, {}};
    direction.orders[ShardId{0}] = {two, one, three};
    REQUIRE(is_taken(direction));
    status.wishes.drained = nodes_of({3});
  }
  SECTION("a move to two nodes, unless both vote") {
    direction = cluster::Direction{DirectionKind::place, {two, one}};
    status.replica.roster.rows.pop_back();
    status.default_set->copies = status.default_set->in_sync = nodes_of({1, 2});
    REQUIRE(is_taken(direction));
    status.default_set->copies = status.default_set->in_sync = nodes_of({1});
    status.default_set->moving = nodes_of({2});
  }
  SECTION("a drain of the last node that may lead") {
    direction = cluster::Direction{DirectionKind::drain, {one}};
    status.wishes.drained = nodes_of({2});
    REQUIRE(is_taken(direction));
    status.replica.roster.rows.back().card.traits.is_journal = false;
  }
  CHECK_FALSE(is_taken(direction));
}

TEST_CASE("a request to move one shard's leader makes a preferred leader, or is refused with the reason", "[member]") {
  const NodeId one{1}, two{2}, three{3};
  const ShardId lent{1};
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3, 4}), nodes_of({2, 3, 4}));
  status.default_set = first_of_three;
  status.loans = std::make_shared<const cluster::Loans>(led_by(1, 2));
  status.spreads_leaders = true;
  for (const NodeId node : nodes_of({1, 2, 3, 4})) status.brokers.push_back({node, "host:9092"});
  cluster::Facts facts;
  const auto store = std::move(*CatalogStore::open({":memory:", {}}));
  facts.follow(store->apply(std::vector{encode(InitializeCatalog{"c", 2}), facts.note(*status.default_set)})->change);
  const auto refusal = [&](NodeId node, ShardId shard) {
    const auto command = command_for({cluster::Direction::Kind::lead_shard, {node}, {}, shard}, status, facts);
    if (command) facts.follow(store->apply(std::vector{*command})->change);
    return command ? std::string() : command.error();
  };

  CHECK(refusal(three, lent).empty());
  CHECK(facts.wishes().orders.at(lent) == std::vector{three, one, two});
  status.spreads_leaders = false;
  CHECK_THAT(refusal(three, lent), Catch::Contains("all shards follow the leader of shard 0"));
  status.spreads_leaders = true;

  CHECK_THAT(refusal(NodeId{4}, lent), Catch::Contains("has no replica"));
  CHECK_THAT(refusal(NodeId{9}, lent), Catch::Contains("no node 9"));
  status.default_set->moving = nodes_of({4});
  CHECK_THAT(refusal(one, lent), Catch::Contains("being moved"));
  status.brokers[2].plain.clear();
  CHECK_THAT(refusal(three, lent), Catch::Contains("Kafka listener"));
  status.default_set->in_sync.erase(three);
  CHECK_THAT(refusal(three, lent), Catch::Contains("not in sync"));
  status.wishes.drained.insert(three);
  CHECK_THAT(refusal(three, lent), Catch::Contains("drained"));
  CHECK(facts.wishes().orders.size() == 1);
}

}  // namespace braid::member
