// Braid, Apache-2.0.
#include "rules/expression.hpp"

#include "rules/interpreter.hpp"
#include "rules/json_text.hpp"
#include "rules/operations.hpp"
#include "rules/parser.hpp"

namespace braid::rules {

Result<Expression, Problem> Expression::compile(std::string_view source) {
  return or_problem([&] {
    check_length(source, max_source_bytes);
    const auto program = std::make_shared<Program>();
    Parser parser(source, 0, {}, *program);
    program->roots.push_back(parser.expression());
    parser.expect_end();
    return Expression(program);
  });
}

Result<Json, Problem> Expression::value(Evaluation& evaluation) const {
  Interpreter interpreter(*program_, evaluation);
  return interpreter.attempt([&] { return to_tree(interpreter.evaluate(program_->roots.front()), evaluation); });
}

Result<bool, Problem> Expression::is_true(Evaluation& evaluation) const {
  Interpreter interpreter(*program_, evaluation);
  return interpreter.attempt([&] { return interpreter.evaluate(program_->roots.front()).is_true(); });
}

Result<Pattern, Problem> Pattern::compile(std::string_view source, std::span<const std::string> names) {
  return or_problem([&] {
    check_length(source, max_source_bytes);
    const auto program = std::make_shared<Program>();
    program->literals.emplace_back();
    for (std::size_t at = 0;;) {
      const std::size_t opening = source.find("${", at);
      program->literals.back() += source.substr(at, opening - at);
      if (opening == std::string_view::npos) return Pattern(program);
      if (source.substr(opening).starts_with("${$}")) {
        program->literals.back() += '$';
        at = opening + 4;
        continue;
      }
      Parser parser(source, opening + 2, {.selected = names}, *program);
      const bool is_all = parser.in.take(".") && parser.in.rest().starts_with('}');  // ${.a} is ${a}
      program->roots.push_back(is_all ? program->add(Op::all_fields) : parser.expression());
      if (!parser.in.rest().starts_with('}')) parser.in.fail_expecting("'}'");
      program->literals.emplace_back();
      at = parser.in.at() + 1;
    }
  });
}

std::span<const std::string> Pattern::literals() const {
  return program_->literals;
}

Result<std::string, Problem> Pattern::text(Evaluation& evaluation, Value selected, std::string* type_marks) const {
  Interpreter interpreter(*program_, evaluation, selected);
  return interpreter.attempt([&] {
    TextBuilder text(evaluation, type_marks);
    for (std::size_t i = 0; i < program_->roots.size(); ++i) {
      text.add(program_->literals[i]);
      if (const Value value = interpreter.evaluate(program_->roots[i]); value.kind() > Kind::null)
        text.add_plain(value);
    }
    return text.add(program_->literals.back()).take();
  });
}

Result<Json, Problem> Pattern::value(Evaluation& evaluation) const {
  if (literals().size() == 2 && literals()[0].empty() && literals()[1].empty()) {
    auto values = placeholders(evaluation);
    if (!values) return Unexpected{values.error()};
    return std::move(values->front());
  }
  auto whole = text(evaluation);
  if (!whole) return Unexpected{whole.error()};
  return Json(std::move(*whole));
}

Result<std::vector<Json>, Problem> Pattern::placeholders(Evaluation& evaluation) const {
  Interpreter interpreter(*program_, evaluation);
  return interpreter.attempt([&] {
    std::vector<Json> values;
    for (const Ref each : program_->roots) values.push_back(to_tree(interpreter.evaluate(each), evaluation));
    return values;
  });
}

}  // namespace braid::rules
