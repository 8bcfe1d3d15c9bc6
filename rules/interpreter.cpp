// Braid, Apache-2.0.
#include "rules/interpreter.hpp"

#include <algorithm>
#include <cmath>

#include "rules/fields.hpp"
#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

constexpr std::uint64_t kStepsOfTerm = 25, kStepsOfThrow = 10'000;

/// From 1 on, or from -1 for the last one back, to a place from 0 on.
std::int64_t place_in(std::size_t size, Value index) {
  if (!index.is(Kind::integer)) fail("an index must be an integer, not " + kind_name(index));
  return index.integer() < 0 ? static_cast<std::int64_t>(size) + index.integer() : index.integer() - 1;
}

Value element_of(Value container, Value index, Evaluation& evaluation) {
  if (index.is(Kind::text)) return member_of(container, index.text(), evaluation);
  const auto at = static_cast<std::size_t>(place_in(container.items().size(), index));
  return at < container.items().size() ? container.items()[at] : Value();
}

Value slice_of(Value list, Value first, Value last) {
  if (!list.is(Kind::list)) return {};
  const auto size = std::ssize(list.items());
  const auto begin = std::clamp<std::int64_t>(place_in(list.items().size(), first), 0, size);
  const auto end = std::clamp<std::int64_t>(place_in(list.items().size(), last) + 1, begin, size);
  return Value::of_list({list.items().begin() + begin, list.items().begin() + end});
}

Value range_of(Value first, Value last, Evaluation& evaluation) {
  if (!first.is(Kind::integer) || !last.is(Kind::integer)) fail("the bounds of a range must be integers");
  if (last.integer() < first.integer()) return Value::of_list({});
  const auto span = static_cast<std::uint64_t>(last.integer()) - static_cast<std::uint64_t>(first.integer());
  const std::span<Value> items = evaluation.new_list(std::min<std::uint64_t>(span, INT32_MAX) + 1);
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = Value::of_integer(first.integer() + static_cast<std::int64_t>(i));
  return Value::of_list(items);
}

/// Missing where it overflows, or divides by zero.
Value calculate_integers(Op op, std::int64_t a, std::int64_t b) {
  std::int64_t result = 0;
  if (op == Op::plus) return __builtin_add_overflow(a, b, &result) ? Value() : Value::of_integer(result);
  if (op == Op::minus) return __builtin_sub_overflow(a, b, &result) ? Value() : Value::of_integer(result);
  if (op == Op::times) return __builtin_mul_overflow(a, b, &result) ? Value() : Value::of_integer(result);
  if (b == 0 || (a == INT64_MIN && b == -1)) return {};
  return Value::of_integer(op == Op::remainder ? a % b : a / b);
}

double calculate_reals(Op op, double a, double b) {
  if (op == Op::remainder) return std::fmod(a, b);
  return op == Op::plus ? a + b : op == Op::minus ? a - b : op == Op::times ? a * b : a / b;
}

}  // namespace

Problem Interpreter::placed(Problem problem) {
  if (current_) problem.place = current_->place;
  if (current_ && current_->function && !problem.is_over_budget)
    problem.text = std::string(current_->function->name) + ": " + problem.text;
  try {
    evaluation_.spend(kStepsOfThrow);
  } catch (const Problem&) {  // whoever goes on learns of it
  }
  return problem;
}

Value Interpreter::evaluate(Ref ref) {
  const Term& term = *(current_ = &program_.terms[ref]);
  evaluation_.spend(kStepsOfTerm);
  if (term.op < Op::column) return leaf(term);
  const std::span<const Ref> of = program_.operands_of(term);
  switch (term.op) {
    case Op::column:
      return column(static_cast<std::size_t>(term.number));
    case Op::member:
      return member_of(opened(evaluate(of[0]), evaluation_), term.value.text(), evaluation_);
    case Op::negation: {
      const Value value = evaluate(of[0]);
      return value.is(Kind::boolean) ? Value::of_boolean(!value.is_true()) : undecided();
    }
    case Op::is_null:
      return Value::of_boolean(evaluate(of[0]).kind() <= Kind::null);
    case Op::all:
    case Op::any:
      return connect(term.op == Op::any, of);
    case Op::choice:
      for (std::size_t i = 0; i + 1 < of.size(); i += 2)
        if (evaluate(of[i]).is_true()) return evaluate(of[i + 1]);
      return evaluate(of.back());
    case Op::one_of:
      return one_of(of);
    case Op::list: {
      const std::span<Value> items = evaluation_.new_list(of.size());
      for (std::size_t i = 0; i < of.size(); ++i) items[i] = evaluate(of[i]);
      return Value::of_list(items);
    }
    case Op::call:
      return call(term, of);
    default: {
      const Value left = evaluate(of[0]), right = evaluate(of[1]), third = of.size() > 2 ? evaluate(of[2]) : Value();
      current_ = &term;
      return term.op == Op::slice ? slice_of(opened(left, evaluation_), right, third) : binary(term, left, right);
    }
  }
}

Value Interpreter::leaf(const Term& term) {
  switch (term.op) {
    case Op::field:
      return field_by_number(term.number, evaluation_);
    case Op::document:
      return evaluation_.document();
    case Op::all_fields:
      return given_.is(Kind::map) && !program_.literals.empty() ? given_ : all_fields(evaluation_);
    case Op::property:
      return evaluation_.message().property(program_.properties[static_cast<std::size_t>(term.number)], evaluation_);
    case Op::item:
    case Op::selected:
      return given_;
    case Op::now:
      return Value::of_integer(evaluation_.surroundings().time_ms().value_or(0));
    default:
      return term.value;
  }
}

Value Interpreter::column(std::size_t index) {
  if (columns_.empty()) {
    is_known_ = evaluation_.new_text(program_.columns.size());
    columns_ = evaluation_.new_list(program_.columns.size());
    std::fill(is_known_.begin(), is_known_.end(), 0);
  }
  if (is_known_[index] == 0) columns_[index] = evaluate(program_.columns[index].term);
  is_known_[index] = 1;
  return columns_[index];
}

void Interpreter::set_item(Value item, std::size_t first_column) {
  given_ = item;
  evaluation_.spend(is_known_.size());
  for (std::size_t i = first_column; i < is_known_.size(); ++i) is_known_[i] = 0;
}

/// `decisive`: what settles it when one operand is that.
Value Interpreter::connect(bool decisive, std::span<const Ref> operands) {
  Value result = Value::of_boolean(!decisive);
  for (const Ref each : operands) {
    const Value value = evaluate(each);
    if (decisive ? value.is_true() : value.is_false()) return value;
    if (value.is(Kind::boolean)) continue;
    if (result = undecided(); !decisive && result.is_false()) break;
  }
  return result;
}

Value Interpreter::one_of(std::span<const Ref> operands) {
  const Value value = evaluate(operands.front());
  Value result = Value::of_boolean(false);
  for (const Ref each : operands.subspan(1))
    if (const Value is_it = compare(Op::equal, value, evaluate(each)); !is_it.is_false() && (result = is_it).is_true())
      break;
  return result;
}

Value Interpreter::call(const Term& term, std::span<const Ref> operands) {
  Value few[6];
  const std::span<Value> arguments =
      operands.size() <= std::size(few) ? std::span(few, operands.size()) : evaluation_.new_list(operands.size());
  std::uint64_t size = 0;
  for (std::size_t i = 0; i < operands.size(); ++i) {
    const Value it = arguments[i] = evaluate(operands[i]);
    size += it.text().size() + it.items().size() + it.members().size();
  }
  current_ = &term;
  evaluation_.spend(100 + size * term.function->steps_each);
  return term.function->run({arguments, evaluation_, term.regex});
}

Value Interpreter::binary(const Term& term, Value left, Value right) {
  if (term.op == Op::element) return element_of(opened(left, evaluation_), right, evaluation_);
  if (term.op == Op::range) return range_of(left, right, evaluation_);
  if (term.op <= Op::less_or_equal) return compare(term.op, left, right);
  if (term.op <= Op::remainder) return calculate(term.op, left, right);
  if (!left.is(Kind::text) || !right.is(Kind::text)) return undecided();
  const std::string_view text = left.text(), wanted = right.text();
  if (term.op == Op::like) return Value::of_boolean(is_like(text, wanted, term.number, evaluation_));
  if (term.op == Op::contains) {
    evaluation_.spend(text.size() / 8 * (1 + wanted.size() / 64));
    return Value::of_boolean(text.find(wanted) != std::string_view::npos);
  }
  evaluation_.spend(term.op == Op::matches_filter ? text.size() / 8 + 8 * wanted.size() : wanted.size() / 8);
  if (term.op == Op::matches_filter) return Value::of_boolean(filter_matches(wanted, text));
  return Value::of_boolean(term.op == Op::starts_with ? text.starts_with(wanted) : text.ends_with(wanted));
}

Value Interpreter::compare(Op op, Value left, Value right) {
  const bool is_equality = op == Op::equal || op == Op::unequal;
  if (left.is_missing() || right.is_missing())
    return !program_.is_strict && op == Op::equal ? Value::of_boolean(left.kind() == right.kind()) : undecided();
  if (left.kind() != right.kind() && !(left.is_number() && right.is_number())) {
    if (program_.is_strict) return {};
    left = as_kind_of(right, left, evaluation_);
    right = as_kind_of(left, right, evaluation_);
  }
  if (is_equality) return Value::of_boolean(is_same(left, right, evaluation_) == (op == Op::equal));
  if (left.is(Kind::boolean)) return undecided();
  const std::partial_ordering order = order_of(left, right, evaluation_);
  return Value::of_boolean(op == Op::less ? order < 0 : order <= 0);
}

Value Interpreter::calculate(Op op, Value left, Value right) {
  const bool are_numbers = left.is_number() && right.is_number();
  const bool are_integers = left.is(Kind::integer) && right.is(Kind::integer);
  if (op == Op::remainder && !are_integers) evaluation_.spend(kStepsOfFmod);
  if (program_.is_strict) {
    if (are_integers) return calculate_integers(op, left.integer(), right.integer());
    return are_numbers ? Value::of_real(calculate_reals(op, left.real(), right.real())) : Value();
  }
  if (op == Op::plus && (left.is(Kind::text) || right.is(Kind::text)) && !left.is_missing() && !right.is_missing())
    return TextBuilder(evaluation_).add_plain(left).add_plain(right).value();
  if (!are_numbers) fail("expected a number, not " + kind_name(left.is_number() || right.is_missing() ? right : left));
  if (op >= Op::divided && right.real() == 0) fail("it divides by zero");
  if (op == Op::quotient && !are_integers) fail("div requires integers");
  if (op == Op::divided || !are_integers) return finite(calculate_reals(op, left.real(), right.real()));
  const Value result = calculate_integers(op, left.integer(), right.integer());
  if (result.is_missing()) fail("the result does not fit in 64 bits");
  return result;
}

}  // namespace braid::rules
