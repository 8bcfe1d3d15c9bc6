// Braid, Apache-2.0.
#include "actors/simulation/experiment.hpp"

#include <re2/re2.h>

#include <charconv>
#include <cmath>

#include "actors/simulation/scenario.hpp"
#include "actors/simulation/scenario_values.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::simulation {
namespace {

constexpr std::size_t kMostSweepPoints = 10'000;

std::size_t replace_placeholder(YamlNode& node, const std::string& placeholder, const std::string& value) {
  std::size_t count = 0;
  if (node.kind == YamlNode::Kind::scalar && node.text == placeholder) {
    node.text = value;
    ++count;
  }
  for (auto* children : {&node.items, &node.values})
    for (YamlNode& each : *children) count += replace_placeholder(each, placeholder, value);
  return count;
}

/// The names become columns beside those that every result has.
void check_column_name(const YamlNode& name, std::string_view allowed) {
  const Names taken{"seed", "passed", "acknowledged", "received", "recovery_ms"};
  expect(!name.text.empty() && name.text.find_first_not_of(allowed) == std::string::npos, name,
         "a name of lowercase letters, digits and '_'");
  expect(std::ranges::count(taken, name.text) == 0, name, fmt::format("another name than {}", fmt::join(taken, ", ")));
}

double real_in(const YamlNode& node) {
  const std::string& text = text_in(node);
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  expect(error == std::errc() && end == text.data() + text.size() && std::isfinite(number), node, "a number");
  return number;
}

void read_measure(const YamlNode& node, const Scenario& scenario, MeasurePlan& plan) {
  using enum Event::Kind;
  constexpr Event::Kind kinds[] = {received, retained, sent, acknowledged, refused, answered};
  int groups = 0;
  for (const auto& [name, value] :
       members_in(node, {"event", "client", "to", "matching", "from", "until", "of", "take"})) {
    if (name == "event")
      plan.event = kinds[choice_in(*value, {"received", "retained", "sent", "acknowledged", "refused", "answered"})];
    if (name == "from") plan.from_ms = duration_in(*value);
    if (name == "until") plan.until_ms = duration_in(*value, 1);
    if (name == "of") plan.is_of_delay = choice_in(*value, {"value", "delay"}) == 1;
    if (name == "take")
      plan.take = static_cast<MeasurePlan::Take>(
          choice_in(*value, {"count", "distinct", "sum", "mean", "min", "max", "p50", "p99", "last"}));
    if (name == "to") expect(mqtt::valid_topic_filter(plan.to = text_in(*value)), *value, "a name or an MQTT filter");
    if (name == "client") {
      plan.client = text_in(*value);
      const auto is_meant = [&plan](const ClientPlan& each) { return matches_client(plan, each.name); };
      expect(std::ranges::any_of(scenario.clients, is_meant), *value, "the name of a client");
    }
    if (name == "matching") {
      const RE2 expression(plan.matching = text_in(*value), RE2::Quiet);
      expect(expression.ok(), *value, "a regular expression: " + expression.error());
      groups = expression.NumberOfCapturingGroups();
    }
  }
  const bool needs_number = plan.take != MeasurePlan::Take::count && plan.take != MeasurePlan::Take::distinct;
  expect(!plan.is_of_delay || needs_number, node, "'of: delay' with a take such as mean or p99");
  expect(!needs_number || plan.is_of_delay || plan.matching.empty() || groups > 0, node,
         "a group in 'matching' that holds the number");
  expect(plan.from_ms < plan.until_ms, node, "from before until");
}

void read_expectation(const YamlNode& node, MeasurePlan& plan) {
  if (node.kind == YamlNode::Kind::scalar) {
    plan.at_least = plan.at_most = real_in(node);
    return;
  }
  for (const auto& [name, value] : members_in(node, {"at_least", "at_most"}))
    (name == "at_least" ? plan.at_least : plan.at_most) = real_in(*value);
  expect(plan.at_least || plan.at_most, node, "a number, at_least or at_most");
}

}  // namespace

bool matches_client(const MeasurePlan& plan, const std::string& client) {
  if (!plan.client.ends_with('*')) return plan.client.empty() || plan.client == client;
  return client.starts_with(std::string_view(plan.client).substr(0, plan.client.size() - 1));
}

SweepPoint apply_sweep(YamlNode& root, std::size_t point) {
  SweepPoint chosen;
  const Members given = members_in(root);
  if (!given.contains("sweep")) return chosen;
  const YamlNode sweep = *given.at("sweep");
  expect(!members_in(sweep).empty(), sweep, "a parameter with a list of values");
  for (std::size_t i = 0; i < sweep.keys.size(); ++i) {
    const std::string& name = sweep.keys[i].text;
    check_column_name(sweep.keys[i], "abcdefghijklmnopqrstuvwxyz0123456789_.");
    const auto values = items_in(sweep.values[i]);
    expect(!values.empty(), sweep.values[i], "a value");
    const std::string& value = text_in(values[point / chosen.count % values.size()]);
    chosen.count *= values.size();
    expect(chosen.count <= kMostSweepPoints, sweep, fmt::format("at most {} combinations", kMostSweepPoints));
    chosen.values.emplace_back(name, value);
    if (is_swept_setting(name)) continue;
    expect(name != "n" && name != "i" && name != "client", sweep.keys[i], "another name than n, i and client");
    expect(replace_placeholder(root, '$' + name, value) > 0, sweep.keys[i],
           fmt::format("the name of a setting, or ${} as a value elsewhere in the file", name));
  }
  return chosen;
}

std::vector<MeasurePlan> read_measures(const YamlNode& measures, const YamlNode* expectations,
                                       const Scenario& scenario) {
  std::vector<MeasurePlan> plans;
  Names names;
  expect(!members_in(measures).empty(), measures, "a name with what it measures");
  for (std::size_t i = 0; i < measures.keys.size(); ++i) {
    const std::string& name = measures.keys[i].text;
    check_column_name(measures.keys[i], "abcdefghijklmnopqrstuvwxyz0123456789_");
    expect(std::ranges::count(scenario.sweep.values, name, &std::pair<std::string, std::string>::first) == 0,
           measures.keys[i], "another name than that of a parameter");
    names.emplace_back(name);
    read_measure(measures.values[i], scenario, plans.emplace_back(MeasurePlan{name}));
  }
  if (expectations)
    for (const auto& [name, value] : members_in(*expectations, names))
      read_expectation(*value, *std::ranges::find(plans, name, &MeasurePlan::name));
  return plans;
}

}  // namespace braid::simulation
