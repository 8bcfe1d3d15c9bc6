// Braid, Apache-2.0.
#include "connect/rules/totals.hpp"

#include "config/json.hpp"

namespace braid::connect::ruling {
namespace {

RuleTotals own_totals(const Entry& entry) {
  RuleTotals own{.is_failing = entry.is_failing(), .last_failure = entry.figures->last_failure()};
  for (std::size_t i = 0; i < own.counts.size(); ++i) own.counts[i] = entry.figures->value(static_cast<Figures::Of>(i));
  return own;
}

void add_totals(RuleTotals& sum, const RuleTotals& more) {
  for (std::size_t i = 0; i < sum.counts.size(); ++i) sum.counts[i] += more.counts[i];
  if (sum.last_failure.empty() || (more.is_failing && !sum.is_failing)) sum.last_failure = more.last_failure;
  sum.is_failing |= more.is_failing;
}

}  // namespace

ext::Response report_figures(const Book& book) {
  Json::Array rules;
  for (const auto& [name, entry] : book.entries) {
    const RuleTotals own = own_totals(entry);
    if (own.counts == RuleTotals().counts) continue;
    rules.push_back(Json::Object{{"name", name},
                                 {"counts", Json::Array(own.counts.begin(), own.counts.end())},
                                 {"failing", own.is_failing},
                                 {"last_failure", own.last_failure}});
  }
  return {200, to_json(Json::Object{{"rules", std::move(rules)}}), true};
}

ClusterFigures::ClusterFigures(const std::vector<ext::Response>& reports) {
  for (const ext::Response& report : reports) {
    const Json parsed = parse_json(report.body).value_or({});
    for (const Json& rule : parsed.items("rules")) {
      const Json* const failing = rule.find("failing");
      RuleTotals its{.is_failing = failing && *failing == Json(true), .last_failure = rule.text("last_failure")};
      std::size_t place = 0;
      for (const Json& count : rule.items("counts"))
        if (const auto* const number = count.get<std::int64_t>(); number && place < its.counts.size())
          its.counts[place++] = *number;
      add_totals(others_[rule.text("name")], its);
    }
  }
}

RuleTotals ClusterFigures::of(const std::string& name, const Entry& entry) const {
  RuleTotals sum = own_totals(entry);
  if (const auto found = others_.find(name); found != others_.end()) add_totals(sum, found->second);
  return sum;
}

}  // namespace braid::connect::ruling
