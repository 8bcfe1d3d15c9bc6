// Braid, Apache-2.0.
//
// What a member puts into the catalog when its node's announcement comes at an awkward moment.
#include "actors/member/node_report.hpp"

#include <catch2/catch.hpp>

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"

namespace braid::member {

TEST_CASE("a node that says that it serves when it has been restarted is not believed", "[member]") {
  const NodeId own{1};
  cluster::Duty duty = cluster::Duty::waiting;
  cluster::ReplicaStatus status;
  status.replica = cluster::ReplicaId{own, 100};
  cluster::Facts facts;
  PlacementFacts known;
  NodeReport report(own, {}, {duty, status, facts, known});

  auto store = CatalogStore::open({":memory:", {}});
  const auto commit = [&](const Bytes& command) {
    facts.follow((*store)->apply(std::vector{command})->change);
    known.follow(facts);
  };
  const auto epoch_served = [&] {
    for (int round = 0; round < 3; ++round)
      if (const Bytes command = report.endpoints_command(); !command.empty()) commit(command);
    return facts.kafka().value_or(cluster::KafkaEndpoints{}).epoch.value;
  };
  commit(encode(InitializeCatalog{"c", 1}));
  commit(facts.note(cluster::DataNode{status.replica, false, 7}));

  duty = cluster::Duty::data;
  report.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{5}, "one:9092"});
  REQUIRE(epoch_served() == 5);

  duty = cluster::Duty::catalog;
  report.note_endpoints(std::nullopt);
  report.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{7}, "one:9092"});
  CHECK(epoch_served() == 5);
  CHECK(facts.brokers().at(0).epoch.value == 5);

  duty = cluster::Duty::data;  // the next node has not said anything yet
  CHECK(epoch_served() == 5);
  report.note_endpoints(cluster::KafkaEndpoints{own, LeaderEpoch{9}, "one:9092"});
  CHECK(epoch_served() == 9);
  CHECK(facts.brokers().at(0).epoch.value == 0);
}

}  // namespace braid::member
