// Braid, Apache-2.0.
//
// Node 2 is appointed and has won the shards. Node 1 has served last, and node 3 is the third keeper.
#include "actors/member/succession.hpp"

#include <array>
#include <catch2/catch.hpp>

namespace braid::member {
namespace {

struct Succeeding {
  Succeeding() {
    catalog.replica = noted.replica;
    catalog.roster.rows.push_back({{{former, 100}, "n1:1", {}}});
  }

  const NodeId former{1}, own{2}, third{3};
  const cluster::DataNode noted{{own, 100}, false, 7, {former, own, third}, {own, third}};
  cluster::ReplicaStatus catalog;
  Situation now{catalog, noted, cluster::LaneStatus{.generation = 7, .leads_all = true}};
  cluster::LastPulses pulses{{former, {9900}}, {third, {9900}}};
  Succession succession;

  bool begins_at(std::int64_t now_ms) {
    succession.look(now, former, pulses, now_ms);
    return succession.may_begin();
  }
};

}  // namespace

TEST_CASE_METHOD(Succeeding, "a successor that is told nothing waits for a lease behind its winning", "[member]") {
  now.lanes->leads_all = false;
  CHECK(!begins_at(5000));
  now.lanes->leads_all = true;
  CHECK(!begins_at(10'000));
  CHECK(!begins_at(11'500));
  CHECK(begins_at(11'600));
}

TEST_CASE_METHOD(Succeeding, "a successor does not wait for a node whose port refuses", "[member]") {
  catalog.unreached["n1:1"] = "cannot connect to n1:1: connection refused";
  CHECK(begins_at(10'000));
}

TEST_CASE_METHOD(Succeeding, "a successor takes the former data node's word, unless that is old", "[member]") {
  pulses[former] = {8000, former};
  CHECK(!begins_at(10'000));
  pulses[former].at_ms = 9900;
  CHECK(begins_at(10'000));
}

TEST_CASE_METHOD(Succeeding, "a successor waits for a lease where another may have begun unnoted", "[member]") {
  const auto noted_last = std::array<std::optional<NodeId>, 3>{former, own, std::nullopt}[GENERATE(0u, 1u, 2u)];
  pulses[former].ended_lease = former;
  for (const std::int64_t now_ms : {10'000, 11'500, 11'600}) {
    succession.look(now, noted_last, pulses, now_ms, true);
    CHECK(succession.may_begin() == (now_ms == 11'600));
  }
}

TEST_CASE_METHOD(Succeeding, "a silent data node is succeeded when no keeper has heard it for a lease", "[member]") {
  const bool is_silent_here = GENERATE(false, true), is_silent_there = GENERATE(false, true);
  if (is_silent_here) pulses[former].at_ms = 8000;
  if (is_silent_there) pulses[third].ended_lease = former;
  CHECK(succession.look(now, former, pulses, 10'000).has_value() == is_silent_here);
  CHECK(succession.may_begin() == (is_silent_here && is_silent_there));
}

TEST_CASE_METHOD(Succeeding, "a data node says that its lease is over when it gives up its residents", "[member]") {
  now.serves = true;
  CHECK(!succession.look(now, own, pulses, 10'000).has_value());
  SECTION("it makes way") {
    now.makes_way = true;
  }
  SECTION("a term has ended") {
    now.lanes->ending = "this node leads shard 0 no more";
  }
  CHECK((succession.look(now, own, pulses, 10'000) == own));
}

TEST_CASE_METHOD(Succeeding, "a data node that serves again behind a failure of its disk has a lease", "[member]") {
  now.serves = now.has_disk_failed = true;
  CHECK(!succession.look(now, own, pulses, 10'000).has_value());
  // It still makes way as soon as somebody can follow.
  catalog.roster.rows.push_back({{noted.replica, "n2:1", {}}});
  catalog.roster.rows.push_back({{{third, 100}, "n3:1", {}}});
  CHECK(next_appointment(now) == noted);
  catalog.peers[third] = 1;
  CHECK(next_appointment(now).replica.node == third);
}

}  // namespace braid::member
