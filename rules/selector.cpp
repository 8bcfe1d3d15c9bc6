// Braid, Apache-2.0.
#include "rules/selector.hpp"

#include <algorithm>

#include "rules/interpreter.hpp"
#include "rules/parser.hpp"

namespace braid::rules {

namespace {

struct StoppedClock final : Surroundings {
  explicit StoppedClock(std::int64_t at_ms) : now_ms(at_ms) {}
  std::optional<std::int64_t> time_ms() const override { return now_ms; }
  std::int64_t now_ms;
};

}  // namespace

Program& Selector::program() {
  if (!program_) (program_ = std::make_shared<Program>())->is_strict = true;
  return *program_;
}

std::optional<Problem> Selector::require_sql(std::string_view source, Dialect dialect, Naming naming) {
  const auto parsed = or_problem([&] {
    check_length(source, max_sql_bytes);
    Parser parser(source, 0, {.dialect = dialect, .naming = naming}, program());
    if (dialect == Dialect::jms && parser.in.rest().empty()) return ok;
    program_->roots.push_back(parser.expression());
    parser.expect_end();
    return ok;
  });
  return parsed ? std::nullopt : std::optional(parsed.error());
}

void Selector::require(const Property& property, Match match, Value wanted) {
  Program& to = program();
  const Op op = match == Match::equal ? Op::equal : match == Match::starts_with ? Op::starts_with : Op::ends_with;
  to.roots.push_back(to.add(op, {to.add_property(property), to.add_literal(wanted)}));
}

void Selector::require_one_of(const Property& property, std::span<const Value> wanted, bool or_missing) {
  Program& to = program();
  std::vector<Ref> terms{to.add_property(property)};
  for (const Value each : wanted) terms.push_back(to.add_literal(each));
  const Ref is_one = to.add(Op::one_of, terms);
  to.roots.push_back(or_missing ? to.add(Op::any, {to.add(Op::is_null, {terms.front()}), is_one}) : is_one);
}

bool Selector::empty() const {
  return !program_ || program_->roots.empty();
}

std::size_t Selector::memory_bytes() const {
  return program_ ? program_->memory_bytes() : 0;
}

bool Selector::matches(const Message& message, std::int64_t now_ms, std::uint64_t& steps) const {
  if (empty()) return true;
  const StoppedClock clock(now_ms);
  Evaluation evaluation(message, {}, &clock);
  Interpreter interpreter(*program_, evaluation);
  const auto all = interpreter.attempt([&] {
    return std::all_of(program_->roots.begin(), program_->roots.end(),
                       [&](Ref each) { return interpreter.evaluate(each).is_true(); });
  });
  steps += evaluation.steps();
  return all.value_or(false);
}

}  // namespace braid::rules
