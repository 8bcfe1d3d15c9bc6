// Braid, Apache-2.0.
#include "actors/simulation/measures.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <numeric>
#include <set>
#include <tuple>

#include "codecs/mqtt/topic.hpp"

namespace braid::simulation {

class Measures::Measure {
 public:
  explicit Measure(const MeasurePlan& measured) : plan(measured), matching_(measured.matching, RE2::Quiet) {}

  const MeasurePlan& plan;

  void see(const Event& event, std::optional<std::int64_t> sent_ms) {
    if (event.kind != plan.event || !matches_client(plan, event.client)) return;
    if (!plan.to.empty() && !mqtt::matches(plan.to, event.to)) return;
    // Kafka's readers read everything again at the end, and only a message's first arrival has a delay.
    if (event.offset >= 0 && !offsets_.emplace(event.client, event.partition, event.offset).second) return;
    if (plan.is_of_delay && (!sent_ms || !arrivals_.emplace(event.client, event.value).second)) return;
    std::string sample = event.value;
    const bool matches = matching_.NumberOfCapturingGroups() > 0 ? RE2::PartialMatch(event.value, matching_, &sample)
                                                                 : RE2::PartialMatch(event.value, matching_);
    if (!matches || event.ms < plan.from_ms || event.ms >= plan.until_ms) return;
    ++count_;
    if (plan.take == MeasurePlan::Take::distinct) texts_.insert(sample);
    double number = 0;
    if (plan.is_of_delay)
      numbers_.push_back(static_cast<double>(event.ms - sent_ms.value_or(0)));
    else if (std::from_chars(sample.data(), sample.data() + sample.size(), number).ec == std::errc() &&
             std::isfinite(number))
      numbers_.push_back(number);
  }

  std::optional<double> figure() const {
    using enum MeasurePlan::Take;
    const double total = std::accumulate(numbers_.begin(), numbers_.end(), 0.0);
    if (plan.take == count) return static_cast<double>(count_);
    if (plan.take == distinct) return static_cast<double>(texts_.size());
    if (plan.take == sum) return total;
    if (numbers_.empty()) return std::nullopt;
    if (plan.take == mean) return total / static_cast<double>(numbers_.size());
    if (plan.take == last) return numbers_.back();
    return percentile(plan.take == min ? 0 : plan.take == p50 ? 50 : plan.take == p99 ? 99 : 100);
  }

 private:
  /// It takes the nearest rank.
  double percentile(std::size_t percent) const {
    std::vector<double> sorted = numbers_;
    std::ranges::sort(sorted);
    return sorted[std::max<std::size_t>((sorted.size() * percent + 99) / 100, 1) - 1];
  }

  const RE2 matching_;
  std::set<std::tuple<std::string, std::int32_t, std::int64_t>> offsets_;
  std::set<std::pair<std::string, std::string>> arrivals_;
  std::size_t count_ = 0;
  std::set<std::string> texts_;
  std::vector<double> numbers_;
};

Measures::Measures(const std::vector<MeasurePlan>& plans) {
  measures_.reserve(plans.size());
  for (const MeasurePlan& each : plans) measures_.push_back(std::make_unique<Measure>(each));
}

Measures::~Measures() = default;

void Measures::see(const Event& event) {
  if (measures_.empty()) return;
  if (event.kind == Event::Kind::sent) first_sent_ms_.try_emplace(event.value, event.ms);
  const auto sent = first_sent_ms_.find(event.value);
  for (const auto& each : measures_)
    each->see(event, sent == first_sent_ms_.end() ? std::nullopt : std::optional(sent->second));
}

std::vector<std::string> Measures::find_unmet() const {
  std::vector<std::string> unmet;
  for (const auto& each : measures_) {
    const MeasurePlan& plan = each->plan;
    if (!plan.at_least && !plan.at_most) continue;
    const std::optional<double> figure = each->figure();
    const char* const relation = plan.at_least == plan.at_most ? "not" : nullptr;
    if (!figure)
      unmet.push_back(plan.name + " has no samples");
    else if (plan.at_least && *figure < *plan.at_least)
      unmet.push_back(
          fmt::format("{} is {}, {} {}", plan.name, *figure, relation ? relation : "below", *plan.at_least));
    else if (plan.at_most && *figure > *plan.at_most)
      unmet.push_back(fmt::format("{} is {}, {} {}", plan.name, *figure, relation ? relation : "above", *plan.at_most));
  }
  return unmet;
}

Json Measures::to_json() const {
  Json::Object figures;
  for (const auto& each : measures_) {
    const std::optional<double> figure = each->figure();
    const bool is_whole = figure && std::trunc(*figure) == *figure && std::abs(*figure) < 1e15;
    figures.emplace_back(each->plan.name, !figure    ? Json()
                                          : is_whole ? Json(static_cast<std::int64_t>(*figure))
                                                     : Json(Json::Value(*figure)));
  }
  return figures;
}

}  // namespace braid::simulation
