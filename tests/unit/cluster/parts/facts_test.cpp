// Braid, Apache-2.0.
//
// What nodes note of themselves at the same time, in a real catalog.
#include "cluster/facts.hpp"

#include <catch2/catch.hpp>

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"

namespace braid::cluster {
namespace {

struct NotingNodes {
  std::unique_ptr<CatalogStore> store = std::move(*CatalogStore::open({":memory:", {}}));
  Facts facts;

  NotingNodes() { taken({encode(InitializeCatalog{"c", 1})}); }

  /// How many of them are not refused.
  std::ptrdiff_t taken(const std::vector<Bytes>& commands) {
    const auto applied = store->apply(commands);
    facts.follow(applied->change);
    return std::ranges::count(applied->results, Errc::none, &ApplyResult::error);
  }
  /// The nodes that it knows to be gone are left out.
  Bytes word_of(std::int32_t node, bool is_willing, std::int32_t gone = -1) const {
    auto all = facts.borrowers();
    std::erase_if(all, [&](const Borrower& each) { return each.node.value == node || each.node.value == gone; });
    all.push_back({NodeId{node}, is_willing});
    return facts.note(all);
  }
  using Words = std::map<std::int32_t, bool>;
  Words words() const {
    Words all;
    for (const Borrower& each : facts.borrowers()) REQUIRE(all.emplace(each.node.value, each.is_willing).second);
    return all;
  }
};

TEST_CASE_METHOD(NotingNodes, "Nodes that note their own rows at once do not refuse each other", "[nodes]") {
  std::vector<Bytes> commands;
  for (std::int32_t node = 1; node <= 64; ++node) {
    commands.push_back(word_of(node, true));
    commands.push_back(facts.note(std::vector{KafkaEndpoints{NodeId{node}, "host:9092"}}));
  }
  CHECK(taken(commands) == 128);
  CHECK(words().size() == 64);
  CHECK(facts.brokers().size() == 64);
  CHECK(word_of(7, false).size() < 1000);

  // Who takes node 7 for gone has not seen what that has just said.
  CHECK(taken({word_of(7, false), word_of(8, false, 7)}) == 1);
  CHECK(words().size() == 64);
  CHECK(taken({word_of(8, false, 7)}) == 1);
  CHECK_FALSE(words().contains(7));
}

TEST_CASE_METHOD(NotingNodes, "Only shards that are apart outlive a new generation, and keep their own", "[nodes]") {
  const NodeId one{1}, two{2}, three{3};
  const Loan lent{two, LeaderEpoch{5}};
  const ReplicaSet set{{two, three}, {{one, two}, {two}, {one, two, three}}};
  const Loans loans{7,
                    1,
                    {lent, lent, lent},
                    {{ShardId{1}, set}, {ShardId{2}, {{two}}}},
                    {{ShardId{0}, 70}, {ShardId{2}, UINT64_MAX}}};
  REQUIRE(taken({facts.note(DefaultSet{{one, 1}, false, 7})}) == 1);
  REQUIRE(taken({facts.note(loans)}) == 1);
  CHECK(facts.loans() == loans);
  for (const std::uint64_t generation : {8u, 9u}) {
    REQUIRE(taken({facts.note(DefaultSet{{one, 1}, true, generation})}) == 1);
    CHECK(facts.loans() ==
          Loans{generation, 0, {{}, lent, lent}, loans.apart, {{ShardId{1}, 7}, {ShardId{2}, UINT64_MAX}}});
  }
}

TEST_CASE_METHOD(NotingNodes, "The list of older versions becomes rows, and nobody's word is lost", "[nodes]") {
  const Bytes list =
      Bytes::literal(R"({"all":[{"node":1,"willing":0},{"node":2,"willing":1},{"node":3,"willing":1}]})");
  REQUIRE(taken({encode(AlterDefinitions{{{DefinitionKind::cluster, Bytes::literal("borrowers"), list}}, {}})}) == 1);
  CHECK(words() == Words{{1, false}, {2, true}, {3, true}});
  CHECK(taken({word_of(2, false)}) == 1);
  CHECK(words() == Words{{1, false}, {2, false}, {3, true}});

  CHECK(taken({word_of(1, true), word_of(2, true, 3)}) == 2);
  CHECK(words() == Words{{1, true}, {2, true}});
}

}  // namespace
}  // namespace braid::cluster
