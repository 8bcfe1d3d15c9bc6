// Braid, Apache-2.0.
//
// An expression in the dialect of rules (docs/rules.md), as it stands behind WHERE or in `--filter`; and a text with
// such expressions in it. Both are cheap to copy.
//
//   const auto hot = Expression::compile("payload.t > 30 AND topic =~ 'sensors/#'");
//   if (!hot) return describe(hot.error(), text);
//   Evaluation evaluation(message);
//   if (hot->is_true(evaluation).value_or(false)) ...
#pragma once

#include "rules/evaluation.hpp"

namespace braid::rules {

struct Program;

inline constexpr std::size_t max_source_bytes = 16 << 10;

class Expression {
 public:
  static Result<Expression, Problem> compile(std::string_view source);

  /// What is missing is null.
  Result<Json, Problem> value(Evaluation& evaluation) const;
  Result<bool, Problem> is_true(Evaluation& evaluation) const;

 private:
  explicit Expression(std::shared_ptr<const Program> program) : program_(std::move(program)) {}
  std::shared_ptr<const Program> program_;
};

/// "devices:${payload.id}". `${.}` is all fields, or all that a rule has selected; `${$}` is a dollar sign.
class Pattern {
 public:
  /// `names`: what a rule selects, which come before the fields of the message.
  static Result<Pattern, Problem> compile(std::string_view source, std::span<const std::string> names = {});

  /// Texts as they are, what is missing or null as nothing, all else as JSON. `selected`: a row of that rule.
  /// `type_marks` receives the logical types, as TextBuilder describes.
  Result<std::string, Problem> text(Evaluation& evaluation, Value selected = {},
                                    std::string* type_marks = nullptr) const;
  /// Of a pattern that is one placeholder and no more, what it yields, with its type; else the text.
  Result<Json, Problem> value(Evaluation& evaluation) const;

  /// One more than there are placeholders, which stand between them.
  std::span<const std::string> literals() const;
  Result<std::vector<Json>, Problem> placeholders(Evaluation& evaluation) const;

 private:
  explicit Pattern(std::shared_ptr<const Program> program) : program_(std::move(program)) {}
  std::shared_ptr<const Program> program_;
};

}  // namespace braid::rules
