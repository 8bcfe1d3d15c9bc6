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

RulesHealth::RulesHealth(ext::Shard& shard, std::shared_ptr<Shelf> shelf, ext::Metric& failing)
    : shard_(shard), shelf_(std::move(shelf)), failing_(failing) {
  follow_state();
}

void RulesHealth::follow_state() {
  if (shard_.state().size() == shard_.state().count(kGenerationKey)) return leaders_.reset();
  if (!leaders_) leaders_ = ext::BuiltInBroker::of(shard_.broker()).gather_leaders({});
  if (!std::exchange(is_reviewing_, true)) shard_.after(kReviewEveryMs, [this] { review(); });
}

void RulesHealth::review() {
  ext::BuiltInBroker& broker = ext::BuiltInBroker::of(shard_.broker());
  std::vector<ext::Lease> problems;
  std::int64_t failing = 0;
  if (const auto book = leaders_ ? shelf_->in_force() : nullptr)
    for (const auto& [name, entry] : book->entries) {
      entry.figures->age();
      if (entry.is_failing() && std::cmp_less(failing++, kMostNamed))
        problems.push_back(broker.report_problem(problem_of(name)));
    }
  if (std::cmp_greater(failing, kMostNamed))
    problems.push_back(broker.report_problem(std::to_string(failing) + " rules are failing: see `braid rule list`"));
  problems_ = std::move(problems);
  failing_ = failing;
  is_reviewing_ = leaders_ != nullptr;
  if (is_reviewing_) shard_.after(kReviewEveryMs, [this] { review(); });
}

}  // namespace braid::connect::ruling
