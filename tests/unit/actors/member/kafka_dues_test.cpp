// Braid, Apache-2.0.
//
// What a member puts into the catalog when its node's word comes at an awkward moment.
#include "actors/member/kafka_dues.hpp"

#include <catch2/catch.hpp>

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace braid::member {

TEST_CASE("a node that says that it serves when it has been started anew is not believed", "[member]") {
  const NodeId own{1};
  SimWorld world(SimOptions{});
  MemberOptions options{};
  options.place.node = own;
  cluster::ReplicaStatus status;
  status.replica = cluster::ReplicaId{own, 100};
  const std::optional<cluster::DataNode> noted = cluster::DataNode{status.replica, false, 7};
  const Settings settings{};
  const CatalogState state{};
  cluster::Facts facts;
  const leases::Incarnations incarnations;
  KafkaDues dues(
      {world.add_node("one").loop(), options, settings, status, state, facts, noted, incarnations, {}, {}, {}});

  auto store = CatalogStore::open({":memory:", {}});
  const auto commit = [&](const Bytes& command) {
    facts.follow((*store)->apply(std::vector{command})->change);
    dues.follow_facts();
  };
  const auto epoch_served = [&] {
    for (int round = 0; round < 3; ++round)
      if (const Bytes command = dues.owed_endpoints(); !command.empty()) commit(command);
    return facts.kafka().value().epoch.value;
  };
  commit(encode(InitializeCatalog{"c", 1}));
  commit(facts.note(*noted));

  options.duty = cluster::Duty::data;
  dues.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{5}, "one:9092"});
  REQUIRE(epoch_served() == 5);

  options.duty = cluster::Duty::catalog;
  dues.note_endpoints(std::nullopt);
  dues.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{7}, "one:9092"});
  CHECK(epoch_served() == 5);
  CHECK(facts.brokers().at(0).epoch.value == 5);

  options.duty = cluster::Duty::data;  // the next node has not said anything yet
  CHECK(epoch_served() == 5);
  dues.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{9}, "one:9092"});
  CHECK(epoch_served() == 9);
  CHECK(facts.brokers().at(0).epoch.value == 0);
}

}  // namespace braid::member
