// Braid, Apache-2.0.
//
// The blocks of a subject's ACLs, compared with a plain set.
#include "security/rule_set.hpp"

#include <catch2/catch.hpp>
#include <random>
#include <set>

using namespace braid::security;

TEST_CASE("a set of ACLs stays sorted, and its copies stay as they were") {
  std::mt19937 random(1);
  RuleSet rules, before;
  std::set<Rule> model, model_before;
  for (int step = 1; step <= 20'000; ++step) {
    const Rule rule{Kind::topic, *Pattern::make(Pattern::Form::literal, "t" + std::to_string(random() % 3000)),
                    Verb::read, true};
    if (random() % 3 == (step < 10'000 ? 0u : 1u) || (step > 15'000 && random() % 2 == 0)) {
      rules.erase(rule);
      model.erase(rule);
    } else {
      rules.insert(rule);
      model.insert(rule);
    }
    if (step % 500 != 0) continue;
    for (const auto& [set, expected] : {std::pair{&rules, &model}, {&before, &model_before}}) {
      std::vector<Rule> listed;
      for (const Rule& each : *set) listed.push_back(each);
      REQUIRE(std::ranges::equal(listed, *expected));
    }
    std::set<Rule> added = model;
    std::erase_if(added, [&](const Rule& each) { return model_before.contains(each); });
    rules.each_not_in(before, [&](const Rule& each) { REQUIRE(added.erase(each) == 1); });
    REQUIRE(added.empty());
    before = rules;
    model_before = model;
  }
}
