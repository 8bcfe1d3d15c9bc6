// Braid, Apache-2.0.
#include "connect/rules/health.hpp"

namespace braid::connect::ruling {
namespace {

constexpr std::int64_t kReviewEveryMs = 1000;
constexpr std::size_t kMostNamed = 10;

std::string problem_of(const std::string& rule) {
  return "the rule " + rule + " is failing: see `braid rule show " + rule + "`";
}

}  // namespace

RulesHealth::RulesHealth(ext::Host& host, std::shared_ptr<Shelf> shelf, ext::Metric& failing)
    : host_(host), shelf_(std::move(shelf)), failing_(failing) {
  review();
}

void RulesHealth::review() {
  ext::BuiltInBroker& broker = ext::BuiltInBroker::of(host_.broker());
  std::vector<ext::Lease> problems;
  std::int64_t failing = 0;
  if (const auto book = shelf_->in_force())
    for (const auto& [name, entry] : book->entries) {
      entry.figures->age();
      if (entry.is_failing() && std::cmp_less(failing++, kMostNamed))
        problems.push_back(broker.report_problem(problem_of(name)));
    }
  if (std::cmp_greater(failing, kMostNamed))
    problems.push_back(broker.report_problem(std::to_string(failing) + " rules are failing: see `braid rule list`"));
  problems_ = std::move(problems);
  failing_ = failing;
  host_.after(kReviewEveryMs, [this] { review(); });
}

}  // namespace braid::connect::ruling
