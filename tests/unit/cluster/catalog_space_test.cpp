// Braid, Apache-2.0.
//
// Sizes that cluster_refusals_test.py cannot afford.
#include "cluster/catalog_space.hpp"

#include <catch2/catch.hpp>

namespace braid {

TEST_CASE("a catalog that fills refuses settings, then topics, then rights, and never a removal") {
  const Directory known;
  const DefinitionEdit rule{DefinitionKind::account, Bytes::copy("rule:1"), Bytes::copy(std::string(100, 'x'))};
  const DefinitionEdit revision{DefinitionKind::account, Bytes::copy("revision"), Bytes::copy(std::string(24, 'x'))};
  const std::vector growths{growth_by(AlterResourceConfigs{{{ResourceKind::group, "g", {{"key", "1"}}}}}, known),
                            growth_by(CreateTopics{{{"plain", {}, 1, {}, false, {}}}}, known),
                            growth_by(AlterDefinitions{{rule, revision}}, known),
                            growth_by(AlterClientQuotas{{{{{"user", "u"}}, {{"key", 1}}}}}, known),
                            growth_by(AlterDefinitions{{{rule.kind, rule.key, {}}, revision}}, known),
                            growth_by(CreateTopics{{{"own", {}, 1, {}, true, {}}}}, known)};
  CatalogSpace space(UINT64_MAX);
  const auto taken_at = [&](std::uint64_t mib, bool is_replicated = true) {
    space.follow({{}, {}, {}, mib << 20, is_replicated});
    std::string taken;
    for (const CatalogGrowth& each : growths) taken += space.refusal_of(each).empty() ? '+' : '-';
    return taken;
  };
  CHECK(taken_at(500) == "++++++");
  CHECK(taken_at(600) == "-+++++");
  CHECK(taken_at(650) == "--++++");
  CHECK(taken_at(700) == "----++");
  CHECK(taken_at(700, false) == "-+++++");

  space.promise({.bytes = 100 << 20});
  space.start_batch();
  space.promise({.bytes = 100 << 20});
  CHECK(taken_at(500) == "----++");
  space.end_batch();
  CHECK(taken_at(500) == "-+++++");
}

}  // namespace braid
