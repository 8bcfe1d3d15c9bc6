// Braid, Apache-2.0.
//
// Who is to lead the shards, in situations that real processes get into only by accident.
#include "actors/member/appointment.hpp"

#include <catch2/catch.hpp>

#include "actors/admin/node_admin.hpp"
#include "actors/member/directions.hpp"
#include "actors/node/node.hpp"
#include "actors/node/read_lease.hpp"
#include "cluster/may_be_replaced.hpp"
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

const cluster::DataNode first_of_three{replica_of(1), false, 7, nodes_of({1, 2, 3}), nodes_of({1, 2, 3})};

}  // namespace

TEST_CASE("a data node that is missed is followed by a copy in reach, one in sync before others", "[member]") {
  const auto catalog = catalog_of(4, nodes_of({1, 2, 3, 4, 5}), nodes_of({2, 3, 5}));
  auto noted = first_of_three;
  CHECK(next_appointment({catalog, noted}) == noted);
  noted.in_sync = nodes_of({1, 3});
  CHECK(next_appointment({.catalog = catalog, .noted = noted, .misses_data_node = true}) ==
        cluster::DataNode{replica_of(3), false, 7, noted.copies, nodes_of({3})});
  const auto without_copies = catalog_of(4, nodes_of({1, 2, 3, 4, 5}), nodes_of({5}));
  CHECK(next_appointment({.catalog = without_copies, .noted = noted, .misses_data_node = true}) == noted);
  auto follower = catalog;
  follower.leader = replica_of(5);
  CHECK(next_appointment({.catalog = follower, .noted = noted, .misses_data_node = true}) == noted);
}

TEST_CASE("the second of two is counted on from when it was first in sync, and until it is removed", "[member]") {
  cluster::DataNode noted{replica_of(1), false, 7, nodes_of({1}), nodes_of({1})};
  const auto is_counted_on = [&](const std::set<NodeId>& nodes, bool is_behind) {
    const auto catalog = catalog_of(1, nodes, {});
    const cluster::LaneStatus lanes{
        .leads_all = true, .own = cluster::Followers{noted.copies, noted.copies, nodes}, .is_second_behind = is_behind};
    noted = next_appointment({.catalog = catalog, .noted = noted, .lanes = lanes, .serves = true});
    return noted.was_second_filled;
  };
  CHECK_FALSE(is_counted_on(nodes_of({1, 2, 3}), false));
  CHECK_FALSE(is_counted_on(nodes_of({1, 2}), true));
  CHECK(is_counted_on(nodes_of({1, 2}), false));
  CHECK(is_counted_on(nodes_of({1, 2}), true));
  CHECK(is_counted_on(nodes_of({1, 2, 3}), false));
  CHECK_FALSE(is_counted_on(nodes_of({1}), false));
}

TEST_CASE("a data node whose disk is low makes way only for a majority with ample room", "[member]") {
  const auto catalog = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  auto noted = first_of_three;
  Situation now{.catalog = catalog, .noted = noted, .serves = true, .low_for_ms = 2000};
  CHECK(next_appointment(now).replica == replica_of(2));
  SECTION("not at once") {
    now.low_for_ms = 500;
  }
  SECTION("not where another is nearly as full") {
    now.rooms[NodeId{3}] = DiskRoom::scarce;
  }
  SECTION("not where another is behind") {
    noted.in_sync = nodes_of({1, 2});
  }
  CHECK(next_appointment(now) == noted);
}

TEST_CASE("a node that has fallen behind for room is appointed last, and does not stay so", "[member]") {
  const auto catalog = catalog_of(2, nodes_of({1, 2, 3}), nodes_of({3}));
  auto noted = first_of_three;
  noted.in_sync = nodes_of({1});
  Situation now{.catalog = catalog,
                .noted = noted,
                .lanes = cluster::LaneStatus{.without_copy = 1},
                .misses_data_node = true,
                .low_for_ms = 2000,
                .rooms = {{NodeId{2}, DiskRoom::low}},
                .stalled = nodes_of({3})};
  CHECK(next_appointment(now).replica == replica_of(3));
  noted = passed_to(replica_of(2), noted);
  CHECK(next_appointment(now).replica == replica_of(3));
}

TEST_CASE("a stalled data node is replaced by one that is in sync and not stalled", "[member]") {
  const auto catalog = catalog_of(3, nodes_of({1, 2, 3}), nodes_of({1, 2}));
  auto noted = first_of_three;
  const Situation now{.catalog = catalog, .noted = noted, .stalled = nodes_of({1, 2}), .unfit = nodes_of({1, 2})};
  CHECK(next_appointment(now).replica == replica_of(3));
  noted.in_sync = nodes_of({1, 2});
  CHECK(next_appointment(now) == noted);
}

TEST_CASE("lanes are told who may come back, and which shards they found", "[member]") {
  const auto catalog = catalog_of(1, nodes_of({1, 2, 4}), nodes_of({2}));
  const cluster::DataNode heir{replica_of(1), true, 8};
  const cluster::Loans loans{.shards = {{}, {NodeId{1}}, {NodeId{1}}, {NodeId{2}}},
                             .apart = {{ShardId{1}, {{}, {nodes_of({1, 2, 4})}}}, {ShardId{2}, {}}, {ShardId{3}, {}}},
                             .generations = {{ShardId{1}, 7}, {ShardId{2}, 9}, {ShardId{3}, 9}}};
  const cluster::LaneOrder order = order_for({catalog, heir}, loans, true);
  CHECK(order.enrolled == nodes_of({1, 2, 4}));
  CHECK(order.founding_of(ShardId{0}) == cluster::Founding{8, true});
  CHECK(order.founding_of(ShardId{1}) == cluster::Founding{7, false});
  CHECK(order.founding_of(ShardId{2}) == cluster::Founding{9, true});
  CHECK(order.founding_of(ShardId{3}) == cluster::Founding{9, false});
  CHECK_FALSE(order_for({catalog, heir}, loans, false).leader);
}

TEST_CASE("while a majority of the copies belongs to the cluster, nobody founds the shards anew", "[member]") {
  for (const auto& copies : {nodes_of({1}), nodes_of({1, 2}), nodes_of({1, 2, 3})})
    for (const std::int32_t own : {1, 2, 4})
      for (unsigned bits = 0; bits < 64; ++bits) {
        auto catalog = catalog_of(own, nodes_of({1, 2, 3, 4}), bits & 1 ? nodes_of({2, 3}) : nodes_of({}));
        if (bits & 2) catalog.roster.rows.front().card.replica.incarnation = 101;  // it has come back empty
        const cluster::DataNode noted{replica_of(1), false, 7, copies, copies};
        const cluster::LaneStatus lanes{.generation = 7, .without_copy = bits & 4};
        CHECK(next_appointment({catalog, noted, lanes, (bits & 8) != 0, (bits & 16) != 0, (bits & 32) != 0, 8})
                  .generation == 7);
      }
}

TEST_CASE("when a majority of the copies is removed, the one that is left is the heir, and is waited for", "[member]") {
  const auto next_with = [](const std::set<NodeId>& enrolled, const std::set<NodeId>& reached) {
    return next_appointment({.catalog = catalog_of(4, enrolled, reached), .noted = first_of_three, .chance = 8});
  };
  CHECK(next_with(nodes_of({3, 4, 5}), nodes_of({3, 5})) ==
        cluster::DataNode{.replica = replica_of(3), .is_heir = true, .generation = 8, .heirs = 1});
  CHECK(next_with(nodes_of({3, 4, 5}), nodes_of({5})) == first_of_three);
  CHECK(next_with(nodes_of({4, 5}), nodes_of({5})) ==
        cluster::DataNode{.replica = replica_of(5), .is_heir = true, .generation = 8, .heirs = 1});
  CHECK(next_with(nodes_of({4, 5}), {}) ==
        cluster::DataNode{.replica = replica_of(4), .is_heir = true, .generation = 8, .heirs = 1});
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

TEST_CASE("replicas move one at a time, each added before another goes, and the leader last", "[member]") {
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
    catalog.replica = noted.replica;
    Situation now{.catalog = catalog, .noted = noted, .wishes = wishes, .replicas = replicas};
    const auto keepers = choose_keepers(now);
    REQUIRE(keepers.size() >= 3);
    REQUIRE(keepers.contains(noted.replica.node));
    REQUIRE((std::ranges::includes(keepers, noted.copies) ||
             (std::ranges::includes(noted.copies, keepers) && keepers.size() + 1 == noted.copies.size())));
    now.lanes = cluster::LaneStatus{7, true, cluster::Followers{keepers, keepers, keepers}};
    noted = next_appointment(now);
  }
  CHECK(noted.copies == expected);
  CHECK_FALSE(wishes.drained.contains(noted.replica.node));
}

TEST_CASE("a drain is not done while the catalog needs the node for its majority", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3, 4, 5}), nodes_of({2, 3, 4, 5}));
  status.replica.members.voters = {replica_of(1), replica_of(2), replica_of(3)};
  status.data = cluster::DataNode{replica_of(1), false, 7, nodes_of({1, 4, 5}), nodes_of({1, 4, 5})};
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
  status.data = cluster::DataNode{replica_of(1), false, 7, nodes_of({1, 2}), nodes_of({1, 2})};
  CHECK(status.problems().empty());
  status.data->in_sync = nodes_of({1});
  REQUIRE(status.problems().size() == 1);
  CHECK(status.problems().front().ends_with("1 of 2 nodes have all of them and are in sync; node 2 is behind"));
}

TEST_CASE("a keeper that is behind is a problem also when one of the three has given up the role", "[member]") {
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.replica.roster.rows.back().card.traits.is_journal = false;
  status.data = first_of_three;
  CHECK(status.problems().empty());
  status.data->in_sync = nodes_of({1, 3});
  REQUIRE(status.problems().size() == 1);
  CHECK(status.problems().front().ends_with("node 2 is behind"));
}

TEST_CASE("a cluster is not healthy before the node that was appointed serves", "[member]") {
  braid::test::KafkaWorld world;
  Services& services = world.node().services(0);
  NodeAdmin admin({&services}, services, world.settings());
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.data = first_of_three;
  status.data->replica = replica_of(3);
  services.member->show(status);
  services.duty = cluster::Duty::catalog;
  const auto state_when_served_by = [&](std::int32_t node) {
    services.data_elsewhere = cluster::KafkaEndpoints{NodeId{node}, LeaderEpoch{7}};
    return admin.describe_cluster().text("state");
  };
  CHECK(state_when_served_by(2) == "degraded");
  CHECK(state_when_served_by(3) == "healthy");
  for (const std::int32_t over : {0, 5, 7}) {
    status.brokers.assign(1, cluster::KafkaEndpoints{NodeId{3}, LeaderEpoch{over}});
    services.member->show(status);
    CHECK(state_when_served_by(3) == (over == 7 ? "degraded" : "healthy"));
  }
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
  ReadLease lease(loop, network, *link, barrier, [] { return false; });
  cluster::MemberStatus status{};
  status.replica.leader.emplace().node = NodeId{2};
  status.replica.peers[NodeId{is_in_reach ? 2 : 3}] = 0;
  link->show(status);
  world.on(loop, [&] { lease.look(); });
  CHECK((network.until_ms <= loop.now_ms()) == is_in_reach);
}

TEST_CASE("a data node whose term is over reads nothing until it has given up its residents", "[member]") {
  LeasedNetwork network;
  SimWorld world({.seed = 1});
  Loop& loop = world.add_node("one").loop();
  const auto link = std::make_shared<cluster::MemberLink>();
  link->connect([](auto) {});
  cluster::ReadBarrier barrier(loop, *link);
  bool has_residents = true;
  ReadLease lease(loop, network, *link, barrier, [&] { return has_residents; });
  const auto reads = [&] { return network.until_ms > loop.now_ms(); };
  link->show(cluster::MemberStatus{});  // no member, as when its disk refuses
  world.on(loop, [&] { lease.look(); });
  REQUIRE(!reads());
  REQUIRE(!world.run_until(reads, 60'000));
  has_residents = false;
  CHECK(world.run_until(reads, 60'000));
}

TEST_CASE("a data node's lease is waited out unless its port refuses", "[member]") {
  auto catalog = catalog_of(2, nodes_of({1, 2, 3}), nodes_of({3}));
  catalog.roster.rows.front().card.address = "n1:1";
  catalog.unreached["n1:1"] = "cannot connect to n1:1: no answer in time";
  CHECK(!is_lease_over(catalog, NodeId{1}, 1000, 2500));
  CHECK(is_lease_over(catalog, NodeId{1}, 1000, 3000));
  catalog.unreached["n1:1"] = "cannot connect to n1:1: connection refused";
  CHECK(is_lease_over(catalog, NodeId{1}, 1000, 1500));
}

TEST_CASE("a data node tells an election in the catalog from a leader that has lost it", "[member]") {
  cluster::MemberStatus status;
  status.data = first_of_three;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2}));
  status.replica.phase = cluster::Phase::member;
  status.replica.members.voters = {replica_of(1), replica_of(2), replica_of(3)};
  status.replica.catalog.applied_index = 1;
  status.replica.leader.reset();
  CHECK(!cluster::may_be_replaced(status));
  status.replica.peers[NodeId{2}] = 2;
  CHECK(cluster::may_be_replaced(status));
  status.replica.leader = replica_of(3);  // out of reach
  CHECK(cluster::may_be_replaced(status));
  status.replica.leader = replica_of(2);
  CHECK(!cluster::may_be_replaced(status));
  status.replica.peers.clear();
  CHECK(cluster::may_be_replaced(status));
  status.data->copies = nodes_of({1});
  CHECK(!cluster::may_be_replaced(status));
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
  status.wishes.drained = nodes_of({1, 2});
  CHECK(status.problems().empty());
  status.replica.roster.rows.pop_back();
  REQUIRE(status.problems().size() == 1);
  CHECK_THAT(status.problems().front(), Catch::Contains("braid node undrain"));
  for (auto& row : status.replica.roster.rows) row.card.traits.is_broker = false;
  CHECK(status.problems().empty());
}

TEST_CASE("no client is sent to a data node that says that it does not serve", "[member]") {
  braid::test::KafkaWorld world;
  auto& client = world.client();
  kafka::FindCoordinatorRequest find;
  find.key = kafka::Text("g");
  const auto coordinator = [&] { return client.call<kafka::FindCoordinatorResponse>(find, 0).node_id; };
  REQUIRE(coordinator() == world.settings().node_id);
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.data = first_of_three;
  status.data->replica = replica_of(3);
  for (std::size_t loop = 0; loop < world.node().loops(); ++loop) {
    Services& services = world.node().services(loop);
    world.world().on(services.loop, [&] { services.shard_life.end_epoch(); });
    world.node().services(loop).data_elsewhere = cluster::KafkaEndpoints{NodeId{3}, LeaderEpoch{7}, "three:9092"};
  }
  for (const std::int32_t over : {0, 5, 7}) {
    status.brokers.assign(1, cluster::KafkaEndpoints{NodeId{3}, LeaderEpoch{over}});
    world.node().services(0).member->show(status);
    CHECK(coordinator() == (over == 7 ? -1 : 3));
  }
}

TEST_CASE("while no data node serves, no node says that there are no groups or transactions", "[member]") {
  braid::test::KafkaWorld world;
  auto& client = world.client();
  const auto of_groups = [&] {
    return client.call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest{}, 5).error_code;
  };
  while (of_groups() == kafka::ErrorCode::coordinator_load_in_progress) world.world().run_for(1);
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.data = first_of_three;
  for (std::size_t loop = 0; loop < world.node().loops(); ++loop) {
    Services& services = world.node().services(loop);
    world.world().on(services.loop, [&] { services.shard_life.end_epoch(); });
    world.node().services(loop).data_elsewhere = cluster::KafkaEndpoints{NodeId{3}, LeaderEpoch{7}, "three:9092"};
  }
  // This node is about to serve, another is, or the last one still does.
  for (const std::int32_t appointed : {1, 2, 3}) {
    status.data->replica = replica_of(appointed);
    world.node().services(0).member->show(status);
    const auto told = appointed == 3 ? kafka::ErrorCode::none : kafka::ErrorCode::coordinator_load_in_progress;
    CHECK(of_groups() == told);
    CHECK(client.call<kafka::ListTransactionsResponse>(kafka::ListTransactionsRequest{}, 2).error_code == told);
  }
}

TEST_CASE("an operator's word that the shards would never follow is refused", "[member]") {
  using DirectionKind = cluster::Direction::Kind;
  const NodeId one{1}, two{2}, three{3};
  cluster::MemberStatus status;
  status.replica = catalog_of(1, nodes_of({1, 2, 3}), nodes_of({2, 3}));
  status.data = first_of_three;
  const auto is_taken = [&](const cluster::Direction& direction) {
    cluster::Facts facts;
    const std::vector commands{encode(InitializeCatalog{"c", 1}), facts.note(*status.data), facts.note(status.wishes)};
    facts.follow((*CatalogStore::open({":memory:", {}}))->apply(commands)->change);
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
    status.data->copies = status.data->in_sync = nodes_of({1, 2});
    REQUIRE(is_taken(direction));
    status.data->copies = status.data->in_sync = nodes_of({1});
    status.data->moving = nodes_of({2});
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
  status.data = first_of_three;
  status.loans = std::make_shared<const cluster::Loans>(cluster::Loans{.shards = {{}, {two, LeaderEpoch{1}}}});
  for (const NodeId node : nodes_of({1, 2, 3, 4})) status.brokers.push_back({node, {}, "host:9092"});
  cluster::Facts facts;
  const auto store = std::move(*CatalogStore::open({":memory:", {}}));
  facts.follow(store->apply(std::vector{encode(InitializeCatalog{"c", 2}), facts.note(*status.data)})->change);
  const auto refusal = [&](NodeId node, ShardId shard) {
    const auto command = command_for({cluster::Direction::Kind::lead_shard, {node}, {}, shard}, status, facts);
    if (command) facts.follow(store->apply(std::vector{*command})->change);
    return command ? std::string() : command.error();
  };

  CHECK(refusal(three, lent).empty());
  CHECK(facts.wishes().orders.at(lent) == std::vector{three, one, two});
  CHECK_THAT(refusal(three, ShardId{0}), Catch::Contains("the data node keeps the state shards"));

  CHECK_THAT(refusal(NodeId{4}, lent), Catch::Contains("has no replica"));
  CHECK_THAT(refusal(NodeId{9}, lent), Catch::Contains("no node 9"));
  status.data->moving = nodes_of({4});
  CHECK_THAT(refusal(one, lent), Catch::Contains("being moved"));
  status.brokers[2].plain.clear();
  CHECK_THAT(refusal(three, lent), Catch::Contains("Kafka listener"));
  status.data->in_sync.erase(three);
  CHECK_THAT(refusal(three, lent), Catch::Contains("not in sync"));
  status.wishes.drained.insert(three);
  CHECK_THAT(refusal(three, lent), Catch::Contains("drained"));
  CHECK(facts.wishes().orders.size() == 1);
}

}  // namespace braid::member
