// Braid, Apache-2.0.
#include "actors/member/emptied_nodes.hpp"

#include <catch2/catch.hpp>

namespace braid::member {

TEST_CASE("what was noted of a node before it was emptied does not count", "[member]") {
  const NodeId own{1}, other{2};
  cluster::MemberStatus noted{{.replica = {own, 1}, .peers = {{other, 7}}}, "", cluster::DefaultSet{{own, 1}}, ""};
  for (const NodeId node : {own, other}) noted.replica.roster.enrol({{node, 1}, "", {}, {.is_journal = true}});
  auto loans = std::make_shared<cluster::Loans>();
  noted.loans = loans;
  const std::string kept_as = GENERATE("keeper", "second of two", "apart");
  const auto note = [&](bool is_in_sync) {
    const std::set<NodeId> both{own, other}, in_sync = is_in_sync ? both : std::set{own};
    if (kept_as == "apart") loans->apart[ShardId{200}].found = {both, in_sync, both};
    if (kept_as == "keeper") noted.default_set = cluster::DefaultSet{{own, 1}, false, 1, both, in_sync};
    if (kept_as == "second of two")
      noted.default_set = cluster::DefaultSet{{own, 1}, false, 1, {own}, {own}, {other}, !is_in_sync};
  };
  EmptiedNodes emptied;
  const auto passes_at = [&](std::int64_t now_ms) {
    emptied.watch(noted, now_ms);
    const cluster::MemberStatus status = emptied.corrected(noted);
    return kept_as == "apart" ? !status.is_behind_apart(other) : status.is_in_sync(other);
  };
  note(true);
  CHECK(passes_at(0));

  SECTION("it is in reach without a catalog") {
    noted.replica.peers[other] = 0;
    CHECK(!passes_at(100));
    noted.replica.peers[other] = 9;
  }
  SECTION("the roster has another replica of it") {
    noted.replica.roster.enrol({{other, 2}, "", {}, {.is_journal = true}});
    CHECK(!passes_at(100));
  }
  CHECK(!passes_at(1000));
  if (GENERATE(false, true)) {
    CHECK(passes_at(100 + EmptiedNodes::kDoubtedForMs));
  } else {
    note(false);
    CHECK(!passes_at(1100));
    note(true);
    CHECK(passes_at(1200));
  }
}

}  // namespace braid::member
