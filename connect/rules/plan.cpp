// Braid, Apache-2.0.
#include "connect/rules/plan.hpp"

#include "codecs/mqtt/sparkplug_payload.hpp"
#include "codecs/mqtt/topic.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/formats/sparkplug.hpp"
#include "model/names.hpp"
#include "model/tenant.hpp"
#include "rules/json_text.hpp"
#include "rules/operations.hpp"

namespace braid::connect::ruling {
namespace {

/// Of handing a message to the broker.
constexpr std::uint64_t kStepsOfSending = 1500;

/// Here, so that the rule does nothing at all, and a test bench shows it.
void check_target(Action::Kind kind, std::string_view name) {
  if (kind == Action::Kind::publish && mqtt::check_topic_name(name, UINT32_MAX) != mqtt::TopicFault::none)
    rules::fail("its MQTT topic is empty, too long or not UTF-8, or contains '+' or '#'");
  if (kind == Action::Kind::append && !is_valid_topic_name(name))
    rules::fail("its topic is empty or too long, or has characters other than letters, digits, '.', '_' and '-'");
}

/// Throws a Problem.
Deed deed_of(const Action& action, rules::Value row, rules::Evaluation& evaluation, Allowance& allowance) {
  std::size_t bytes = 0;
  const auto text_of = [&](const rules::Pattern& pattern, std::string* type_marks = nullptr) {
    auto text = pattern.text(evaluation, row, type_marks);
    if (!text) throw text.error();
    bytes += text->size();
    return std::move(*text);
  };
  evaluation.spend(kStepsOfSending);
  Deed deed{&action};
  const bool is_typed = action.kind == Action::Kind::connector;
  std::string value_types, key_types;
  if (action.target)
    deed.outgoing = {.topic = text_of(*action.target),
                     .value = text_of(*action.payload, is_typed ? &value_types : nullptr),
                     .retain = action.retain};
  check_target(action.kind, deed.outgoing.topic);
  if (std::string key = action.key ? text_of(*action.key) : ""; !key.empty()) deed.outgoing.key = std::move(key);
  // The inbox has no schemas, so the sink could not decode the key any more.
  if (const auto key = is_typed && action.passes_key ? evaluation.message().decoded_key(evaluation) : std::nullopt) {
    rules::TextBuilder text(evaluation, &key_types);
    deed.outgoing.key = (key->logical_type() == LogicalType::none ? text.add_plain(*key) : text.add_json(*key)).take();
    bytes += deed.outgoing.key->size();
  }
  for (const auto& [name, pattern] : action.headers)
    deed.outgoing.headers.emplace_back(name, pattern ? text_of(*pattern) : "");
  // The names of the metrics go with a Sparkplug payload that is passed on as it is.
  if (is_typed && deed.outgoing.key && mqtt::SparkplugTopic::parse(*deed.outgoing.key) &&
      deed.outgoing.value == evaluation.field(rules::Field::payload).text())
    for (const rules::Member& each : evaluation.field(rules::Field::headers).members())
      if (each.name == mqtt::kSparkplugHeader)
        bytes += deed.outgoing.headers.emplace_back(each.name, each.value.text()).second.size();
  bytes += value_types.size() + key_types.size();
  if (!value_types.empty()) deed.outgoing.headers.emplace_back(kValueTypesHeader, std::move(value_types));
  if (!key_types.empty()) deed.outgoing.headers.emplace_back(kKeyTypesHeader, std::move(key_types));
  if (allowance.messages == 0 || allowance.bytes < bytes)
    rules::fail("the message leads to too many actions, or too large ones");
  --allowance.messages;
  allowance.bytes -= bytes;
  return deed;
}

/// The index skips rules whose WHERE cannot be true, so those that FROM alone selects are looked up again.
void note_missing_json(Plan& plan, const Book::Chapter& chapter, const Subject& subject,
                       rules::Evaluation& evaluation) {
  constexpr std::size_t kMostCounted = 100;
  if (!evaluation.lacks_document() || evaluation.field(rules::Field::payload).is_missing()) return;
  const auto found = subject.candidates(chapter.index, evaluation, false);
  for (std::size_t i = 0; found && i < std::min(found->size(), kMostCounted); ++i)
    if (const Entry* entry = chapter.entries[(*found)[i]]; entry->rule->statement.reads_document())
      plan.without_json.push_back(entry);
}

void note_outcome(Plan& plan, const Entry* entry, Outcome outcome) {
  plan.is_over_budget |= outcome.is_over_budget;
  if (outcome.rows > 0 || !outcome.failure.empty()) plan.outcomes.emplace_back(entry, std::move(outcome));
}

}  // namespace

/// What is JSON as it stands is spared the look for a schema.
std::optional<rules::Value> Subject::decoded_payload(rules::Evaluation& evaluation) const {
  const std::string_view payload = evaluation.field(rules::Field::payload).text();
  if (payload.starts_with('{') || payload.starts_with('['))
    if (const rules::Value read = rules::read_json(payload, evaluation); !read.is_missing()) return read;
  if (const std::string_view name = evaluation.field(rules::Field::topic).text(); mqtt::SparkplugTopic::parse(name)) {
    std::string notes;
    for (const rules::Member& each : evaluation.field(rules::Field::headers).members())
      if (each.name == mqtt::kSparkplugHeader) notes += each.value.text();
    evaluation.spend(50 * payload.size() + notes.size());
    if (const auto decoded = formats::decode_sparkplug(name, payload, notes)) return evaluation.from_json(*decoded);
  }
  const std::string topic = stored_in();
  return topic.empty() ? std::nullopt : circumstances.decode_payload(whole_name(tenant(), topic), evaluation);
}

std::optional<rules::Value> Subject::decoded_key(rules::Evaluation& evaluation) const {
  const std::string_view key = evaluation.field(rules::Field::key).text();
  const std::string topic = key.starts_with('\0') ? stored_in() : "";
  return topic.empty() ? std::nullopt : circumstances.decode_key(whole_name(tenant(), topic), key, evaluation);
}

std::optional<rules::Index::Found> Subject::candidates(const rules::Index& index, rules::Evaluation& evaluation,
                                                       bool by_where) const {
  using Kind = rules::Origin::Kind;
  rules::Index::Found found;
  const auto find = [&](Kind kind, std::string_view name) {
    return index.find(kind, name, by_where ? &evaluation : nullptr, found);
  };
  bool is_known = true;
  try {
    if (const std::string_view event = evaluation.field(rules::Field::event).text(); event != kPublishEvent) {
      is_known = find(Kind::event, event);
    } else {
      is_known = find(Kind::filter, evaluation.field(rules::Field::topic).text());
      if (index.has(Kind::topic)) is_known = is_known && find(Kind::topic, stored_in());
      if (index.has(Kind::queue))
        for (const std::string& each : queues()) is_known = is_known && find(Kind::queue, each);
    }
  } catch (const rules::Problem&) {
    is_known = false;
  }
  if (!is_known) return std::nullopt;
  rules::Index::put_in_order(found);
  return found;
}

Outcome apply_rule(const Rule& rule, rules::Evaluation& evaluation, Allowance& allowance, Details* details) {
  const auto rows = rule.statement.rows(evaluation, details ? &details->refusals : nullptr);
  if (!rows && details) details->failed_at = rows.error().place;
  if (!rows)
    return {.failure = "SQL " + rules::describe(rows.error(), rule.statement.source()),
            .is_over_budget = rows.error().is_over_budget};
  Outcome outcome{rows->size()};
  const Allowance half{(allowance.messages + 1) / 2, allowance.bytes / 2};
  Allowance left = half;
  std::size_t number = 0;
  try {
    for (const rules::Value row : *rows) {
      if (number = 0; details) details->rows.push_back(rules::to_tree(row, evaluation));
      for (const Action& action : rule.actions)
        ++number, outcome.deeds.push_back(deed_of(action, row, evaluation, left));
    }
  } catch (const rules::Problem& problem) {
    return {.failure = (number == 0 ? "" : "action " + std::to_string(number) + ": ") + problem.text,
            .is_over_budget = problem.is_over_budget};
  }
  allowance.messages -= half.messages - left.messages;
  allowance.bytes -= half.bytes - left.bytes;
  return outcome;
}

Plan try_plan(const Book::Chapter& chapter, const Subject& subject) {
  rules::Evaluation evaluation(subject, {}, &subject.circumstances);
  const auto found = subject.candidates(chapter.index, evaluation, true);
  Plan plan{.is_over_budget = !found};
  Allowance allowance;
  for (std::size_t i = 0; !plan.is_over_budget && i < found->size(); ++i) {
    const Entry* const entry = chapter.entries[(*found)[i]];
    note_outcome(plan, entry, apply_rule(*entry->rule, evaluation, allowance));
  }
  note_missing_json(plan, chapter, subject, evaluation);
  return plan;
}

Plan make_plan(const Book::Chapter& chapter, const Subject& subject, rules::Budget budget, int budgets) {
  std::optional<rules::Evaluation> evaluation(std::in_place, subject, budget, &subject.circumstances);
  const auto renew = [&]() -> rules::Evaluation& {
    return evaluation.emplace(subject, budget, &subject.circumstances);
  };
  auto found = subject.candidates(chapter.index, *evaluation, true);
  if (!found) found = subject.candidates(chapter.index, renew(), false);
  Plan plan;
  Allowance allowance;
  bool is_fresh = true;
  for (std::size_t i = 0; found && i < found->size();) {
    const Entry* const entry = chapter.entries[(*found)[i]];
    Outcome outcome = apply_rule(*entry->rule, *evaluation, allowance);
    const bool renews = outcome.is_over_budget && --budgets > 0;
    if (renews) renew();
    if (!std::exchange(is_fresh, renews) && renews) continue;  // those before it may have spent it
    note_outcome(plan, entry, std::move(outcome));
    ++i;
  }
  note_missing_json(plan, chapter, subject, *evaluation);
  return plan;
}

}  // namespace braid::connect::ruling
