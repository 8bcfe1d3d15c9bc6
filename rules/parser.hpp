// Braid, Apache-2.0.
//
// Expressions of all dialects, by recursive descent from the weakest operator to the strongest. The dialects
// differ in their terms only: parser.cpp has the operators, parser_terms.cpp literals, names, paths and calls.
#pragma once

#include "rules/program.hpp"
#include "rules/scanner.hpp"
#include "rules/selector.hpp"

namespace braid::rules {

class Parser {
 public:
  /// What names mean, beside the fields of a message and the aliases among the program's columns.
  struct Scope {
    Dialect dialect = Dialect::rules;
    Naming naming = nullptr;
    std::span<const std::string> selected = {};  ///< for a pattern
    std::string_view item = {};                  ///< what FOREACH calls each one
    std::size_t columns = SIZE_MAX;              ///< only so many are seen
  };

  Parser(std::string_view source, std::size_t from, Scope scope_at_first, Program& into);

  /// These throw a Problem.
  Ref expression();
  void expect_end();
  /// a.b.'c d'
  std::vector<Value> dotted_name();

  Scanner in;
  Scope scope;

 private:
  bool is_of_rules() const { return scope.dialect == Dialect::rules; }
  /// It stands from `begin` to here.
  Ref add(Op op, std::span<const Ref> of, std::uint32_t begin);
  Ref add(Op op, std::initializer_list<Ref> of, std::uint32_t begin) { return add(op, std::span(of), begin); }
  Ref literal(Value value, std::uint32_t begin) { return to_.add_literal(value, in.since(begin)); }

  Ref chain(Op op);
  Ref negation();
  Ref comparison();
  std::optional<Op> take_text_operator();
  void note_comparison(Op op, Ref left, Ref right);
  Ref between(Ref value, std::uint32_t begin);
  Ref like(Ref value, std::uint32_t begin);
  Ref sum();
  Ref product();
  Ref signed_term();
  void append_until(std::string_view closing, std::vector<Ref>& terms);

  Ref primary();
  Ref number();
  Ref hexadecimal();
  Ref term_of_selector();
  Ref property();
  Ref choice(std::uint32_t begin);
  Ref list(std::uint32_t begin);
  Ref call();
  Ref named();
  std::optional<Ref> aliased(std::uint32_t begin);
  Ref steps_behind(Ref term, std::uint32_t begin);
  Ref member(Ref of, Value name, std::uint32_t begin);
  bool take_dot();
  Value take_step();
  bool is_at_text() const;
  void expect_name() const;

  Program& to_;
  int nesting_ = 0;
};

/// What `parse` returns, or throws.
template <class Parse>
auto or_problem(Parse parse) -> Result<decltype(parse()), Problem> {
  try {
    return parse();
  } catch (Problem& problem) {
    return Unexpected{std::move(problem)};
  }
}

/// Throws for more than `most` bytes.
void check_length(std::string_view source, std::size_t most);

}  // namespace braid::rules
