// Braid, Apache-2.0.
#include "connect/rules/trial.hpp"

#include <algorithm>

#include "connect/rules/live.hpp"
#include "connect/values/scalars.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::ruling {
namespace {

/// All that it makes goes into an answer.
constexpr rules::Budget kTrialBudget{Workshop::budget.steps, 16 << 20};
constexpr std::size_t kMostExplained = 200;
constexpr const char* kActionNames[] = {"publish", "publish", "connector", "set_headers", "drop"};

Json json_of_deed(const Deed& deed) {
  const Action& action = *deed.action;
  Json::Object made{{"action", kActionNames[static_cast<int>(action.kind)]}}, headers;
  if (action.target) made.emplace_back(action.kind == Action::Kind::append ? "topic" : "name", deed.outgoing.topic);
  if (deed.outgoing.key) made.emplace_back("key", *deed.outgoing.key);
  if (action.target) made.emplace_back("payload", deed.outgoing.value);
  if (action.retain) made.emplace_back("retain", true);
  for (std::size_t i = 0; i < action.headers.size(); ++i)
    headers.emplace_back(action.headers[i].first,
                         action.headers[i].second ? Json(deed.outgoing.headers[i].second) : Json());
  if (!headers.empty()) made.emplace_back("headers", std::move(headers));
  return made;
}

Json json_of_reason(const rules::Refusal& refusal, const std::string& source) {
  const rules::Position at = rules::position_of(refusal.place, source);
  return Json::Object{{"line", static_cast<std::int64_t>(at.line)},
                      {"column", static_cast<std::int64_t>(at.column)},
                      {"item", static_cast<std::int64_t>(refusal.item)},
                      {"excerpt", rules::point_at(refusal.place, source)},
                      {"values", refusal.values}};
}

bool is_met(const Rule& rule, const Subject& subject) {
  rules::Evaluation evaluation(subject, kTrialBudget);
  return !subject.candidates(rules::Index({rule.statement}), evaluation, false).value_or(rules::Index::Found()).empty();
}

/// Of a mapping only the members that are named. A scalar has no kind in a file, so it is compared as it is written.
bool is_as_expected(const YamlNode& expected, const Json& got) {
  const std::string* const text = got.get<std::string>();
  if (expected.kind == YamlNode::Kind::null) return got == Json();
  if (expected.kind == YamlNode::Kind::scalar) {
    if (text) return *text == expected.text;
    const Json read = rules::parse_document(expected.text).value_or(Json(expected.text));
    if (const auto* computed = got.get<double>(); computed && values::is_number(read))
      return Decimal::parse(expected.text).value_or(Decimal()).to_double() == *computed;
    return values::is_number(read) && values::is_number(got)
               ? Decimal::parse(expected.text) == Decimal::parse(to_json(got))
               : read == got;
  }
  if (text) {  // a payload
    const auto read = rules::parse_document(*text);
    return read && !read->get<std::string>() && is_as_expected(expected, *read);
  }
  if (const auto* items = got.get<Json::Array>(); expected.kind == YamlNode::Kind::sequence)
    return items &&
           std::equal(expected.items.begin(), expected.items.end(), items->begin(), items->end(), is_as_expected);
  for (std::size_t i = 0; i < expected.keys.size(); ++i)
    if (const Json* member = got.find(expected.keys[i].text);
        !is_as_expected(expected.values[i], member ? *member : Json()))
      return false;
  return got.get<Json::Object>() != nullptr;
}

std::string fault_of(const RuleTest& test, const Json& result) {
  if ((result.text("outcome") == "failed") != test.fails) return test.fails ? "it has not failed" : result.text("why");
  const auto fault = [&](const std::optional<YamlNode>& expected, const std::string& part) {
    if (!expected || is_as_expected(*expected, *result.find(part))) return std::string();
    return result.items("rows").empty() ? result.text("why") : "the " + part + " are " + to_json(*result.find(part));
  };
  const std::string of_rows = fault(test.rows, "rows");
  return of_rows.empty() ? fault(test.actions, "actions") : of_rows;
}

}  // namespace

Written written_down(const Json& message, std::string tenant, std::int64_t time_ms) {
  Json::Object fields = message.get<Json::Object>() ? *message.get<Json::Object>() : Json::Object();
  for (auto& [name, value] : fields)
    if (name == "topic") value = name_of_routing_key(message.text("exchange"), message.text("topic"));
  // Of two with one name the first is found.
  fields.emplace_back("timestamp", time_ms);
  fields.emplace_back("event", kPublishEvent);
  if (!message.find("event"))
    fields.insert(fields.end(), {{"key", message.text("topic")}, {"headers", Json::Object()}});
  std::vector<std::string> queues;
  if (message.find("queue")) queues.push_back(message.text("queue"));
  return {rules::WrittenMessage(std::move(fields)), std::move(tenant), {}, std::move(queues)};
}

Json try_rule(const Rule& rule, const Written& message, const Circumstances& circumstances) {
  const WrittenSubject subject(message, circumstances);
  const std::string& source = rule.statement.source();
  rules::Evaluation evaluation(subject, kTrialBudget, &circumstances);
  Details details;
  Allowance allowance;
  const bool meets = is_met(rule, subject);
  const Outcome outcome = meets ? apply_rule(rule, evaluation, allowance, &details) : Outcome();
  if (!meets) details.refusals.push_back({rule.statement.origins().front().place, "the message is not from there"});
  if (details.failed_at) details.refusals = {{*details.failed_at, {}}};

  Json::Array actions, reasons;
  for (const Deed& each : outcome.deeds) actions.push_back(json_of_deed(each));
  for (const rules::Refusal& each : details.refusals) reasons.push_back(json_of_reason(each, source));
  std::string why =
      outcome.rows == 0 ? "the list is empty" : std::to_string(outcome.rows) + (outcome.rows == 1 ? " row" : " rows");
  if (outcome.rows == 0 && !details.refusals.empty()) {
    const rules::Refusal& first = details.refusals.front();
    why = "SQL " + rules::describe({source.substr(first.place.offset, first.place.length) + " says no" +
                                        (first.values.empty() ? "" : ": " + first.values),
                                    first.place},
                                   source);
  }
  return Json::Object{{"rule", rule.name},
                      {"outcome", !meets                     ? "elsewhere"
                                  : !outcome.failure.empty() ? "failed"
                                  : outcome.rows > 0         ? "passed"
                                                             : "declined"},
                      {"why", outcome.failure.empty() ? why : outcome.failure},
                      {"rows", outcome.rows > 0 ? std::move(details.rows) : Json::Array()},
                      {"actions", std::move(actions)},
                      {"reasons", std::move(reasons)}};
}

Json::Array run_tests(const Rule& rule, std::span<const std::string> stored_in, const Circumstances& circumstances) {
  Json::Array results;
  for (const RuleTest& test : rule.tests) {
    Written message = written_down(test.message, rule.tenant, *circumstances.time_ms());
    message.stored_in = stored_in[results.size()];
    const std::string fault = fault_of(test, try_rule(rule, message, circumstances));
    results.push_back(Json::Object{
        {"rule", rule.name}, {"line", test.line}, {"passed", fault.empty()}, {"why", fault.substr(0, 2000)}});
  }
  return results;
}

Json::Array explain(const Book& book, const Written& message, bool has_payload, const Circumstances& circumstances) {
  const WrittenSubject subject(message, circumstances);
  Json::Array steps;
  for (const auto& [name, entry] : book.entries) {
    if (steps.size() == kMostExplained) break;
    if (!entry.rule || entry.rule->tenant != message.tenant || !is_met(*entry.rule, subject)) continue;
    std::string deeds;
    for (const Action& each : entry.rule->actions)
      deeds.append(deeds.empty() ? "; then " : ", ").append(kActionNames[static_cast<int>(each.kind)]);
    bool gets = entry.is_enabled(), drops = false;
    std::string why = gets ? "its FROM matches, so its WHERE decides" : "it is disabled";
    if (gets && has_payload) {
      const Json result = try_rule(*entry.rule, message, circumstances);
      gets = result.text("outcome") == "passed";
      why = result.text("why");
      drops = gets && std::ranges::count(entry.rule->actions, Action::Kind::drop, &Action::kind) != 0;
    }
    steps.push_back(Json::Object{{"rule", name}, {"gets", gets}, {"drops", drops}, {"why", gets ? why + deeds : why}});
  }
  return steps;
}

}  // namespace braid::connect::ruling
