// Braid, Apache-2.0.
//
// A planned change of the data node, when its stop hangs or its successor goes.
#include "actors/member/relief.hpp"

#include <catch2/catch.hpp>

namespace braid::member {
namespace {

/// Node 1 serves, and all three are in sync.
struct Relieved {
  cluster::ReplicaStatus catalog;
  std::set<NodeId> all{NodeId{1}, NodeId{2}, NodeId{3}};
  cluster::DataNode noted{{NodeId{1}, 100}, false, 7, all, all};
  cluster::Wishes wishes;
  Relief relief;

  Relieved() {
    catalog.leader = catalog.replica = noted.replica;
    for (const NodeId node : all) catalog.roster.rows.push_back({{{node, 100}, {}, {}}});
    catalog.peers[NodeId{2}] = catalog.peers[NodeId{3}] = 1;
  }
  Situation now() const {
    return {.catalog = catalog,
            .noted = noted,
            .lanes = cluster::LaneStatus{},
            .serves = true,
            .wishes = wishes,
            .wished = relief.wished(),
            .stops_first = !relief.has_stopped(),
            .has_stopped = relief.has_stopped()};
  }
  Relief::Step look(std::int64_t now_ms) { return relief.look(now(), now_ms); }
  std::int32_t appointed() const { return next_appointment(now()).replica.node.value; }
  void hear_request_for_third(bool has_started) {
    CatalogChange change;
    change.facts.push_back(
        {Bytes::copy(std::string_view("relief")), Bytes::copy(std::string_view(R"({"node":3,"nonce":9})"))});
    relief.follow(change, has_started ? std::optional(noted.replica) : std::nullopt, 0);
  }
};

}  // namespace

TEST_CASE("a data node that is relieved names its successor behind its stop, or when that takes too long", "[member]") {
  Relieved node;
  CHECK(node.look(0) == Relief::Step::none);
  const bool is_drained = GENERATE(true, false), hangs = GENERATE(true, false);
  is_drained ? void(node.wishes.drained.insert(NodeId{1})) : node.hear_request_for_third(true);
  REQUIRE(node.look(0) == Relief::Step::stop);
  const std::int64_t over_ms = hangs ? Relief::kStopMs : 300;
  CHECK(node.look(over_ms - 1) == Relief::Step::none);
  CHECK(node.appointed() == 1);
  if (!hangs) node.relief.note_stopped(over_ms);
  CHECK(node.look(over_ms) == Relief::Step::name_successor);
  CHECK(node.appointed() == (is_drained ? 2 : 3));

  CHECK(node.look(over_ms + Relief::kNamingMs - 1) == Relief::Step::name_successor);
  CHECK_FALSE(node.relief.has_given_up());
  CHECK(node.look(over_ms + Relief::kNamingMs) == Relief::Step::none);
  CHECK(node.relief.has_given_up());
}

TEST_CASE("a data node that has stopped makes way though it is undrained, or the wished one has gone", "[member]") {
  Relieved node;
  const bool is_drained = GENERATE(true, false);
  is_drained ? void(node.wishes.drained.insert(NodeId{1})) : node.hear_request_for_third(true);
  REQUIRE(node.look(0) == Relief::Step::stop);
  is_drained ? node.wishes.drained.clear() : void(node.catalog.peers.erase(NodeId{3}));
  CHECK(node.appointed() == 1);
  node.relief.note_stopped(300);
  CHECK(node.appointed() == 2);
}

TEST_CASE("a data node does not stop for a request that it cannot follow, or that was another's", "[member]") {
  Relieved node;
  SECTION("the wished one comes into sync too late") {
    node.noted.in_sync.erase(NodeId{3});
    node.hear_request_for_third(true);
    CHECK(node.look(Relief::kRequestHoldsMs) == Relief::Step::none);
    node.noted.in_sync = node.all;
  }
  SECTION("the catalog has no leader") {
    node.catalog.leader.reset();
    node.hear_request_for_third(true);
  }
  SECTION("it finds the request again in a whole catalog") {
    node.hear_request_for_third(false);
    node.hear_request_for_third(true);
  }
  SECTION("it has made way for it before") {
    node.hear_request_for_third(true);
    node.relief.follow(CatalogChange{}, cluster::ReplicaId{NodeId{3}, 100}, 0);
  }
  CHECK(node.look(Relief::kRequestHoldsMs) == Relief::Step::none);
}

TEST_CASE("a data node that fails before it has followed a request is succeeded by the wished one", "[member]") {
  Relieved node;
  node.catalog.leader = node.catalog.replica = cluster::ReplicaId{NodeId{3}, 100};
  const auto successor = [&] {
    Situation now = node.now();
    now.misses_data_node = true;
    return next_appointment(now).replica.node.value;
  };
  REQUIRE(successor() == 2);
  node.hear_request_for_third(true);
  CHECK(node.look(Relief::kRequestHoldsMs - 1) == Relief::Step::none);
  CHECK(successor() == 3);
  CHECK(node.look(Relief::kRequestHoldsMs) == Relief::Step::none);
  CHECK(successor() == 2);
}

}  // namespace braid::member
