// Braid, Apache-2.0.
#include "rules/parser.hpp"

namespace braid::rules {

namespace {

/// Parsing and evaluation go as deep.
constexpr int kMostNesting = 32, kMostDepth = 256;
/// BETWEEN and CASE name a term twice, and a selector is kept for each link.
constexpr std::size_t kMostTerms = 4096;

}  // namespace

void check_length(std::string_view source, std::size_t most) {
  if (source.size() > most) throw Problem{"it is longer than " + std::to_string(most) + " bytes"};
}

Parser::Parser(std::string_view source, std::size_t from, Scope scope_at_first, Program& into)
    : in(source, from, scope_at_first.dialect == Dialect::rules), scope(scope_at_first), to_(into) {}

Ref Parser::add(Op op, std::span<const Ref> of, std::uint32_t begin) {
  const Ref ref = to_.add(op, of, in.since(begin));
  if (to_.terms[ref].depth > kMostDepth || ref > kMostTerms) throw Problem{"it has too many terms", in.since(begin)};
  if (scope.dialect == Dialect::rocketmq && op >= Op::equal && op <= Op::less_or_equal) {
    note_comparison(op, of[0], of[1]);
    note_comparison(op, of[1], of[0]);
  }
  return ref;
}

void Parser::note_comparison(Op op, Ref left, Ref right) {
  if (to_.terms[left].op != Op::property) return;
  const Term& other = to_.terms[right];
  const bool is_text = other.op == Op::property || other.value.is(Value::Kind::text);
  const ComparedWith kind = other.value.is(Value::Kind::boolean) ? ComparedWith::boolean
                            : is_text && op <= Op::unequal       ? ComparedWith::text
                                                                 : ComparedWith::number;
  to_.properties[static_cast<std::size_t>(to_.terms[left].number)].number = static_cast<std::int32_t>(kind);
}

std::optional<Op> Parser::take_text_operator() {
  if (scope.dialect != Dialect::rocketmq) return std::nullopt;
  if (in.take_word("CONTAINS")) return Op::contains;
  if (in.take_word("STARTSWITH")) return Op::starts_with;
  return in.take_word("ENDSWITH") ? std::optional(Op::ends_with) : std::nullopt;
}

void Parser::expect_end() {
  if (!in.rest().empty()) in.fail_expecting("the end");
}

Ref Parser::expression() {
  if (++nesting_ > kMostNesting) in.fail_expecting("less nesting");
  const Ref whole = chain(Op::any);
  --nesting_;
  return whole;
}

Ref Parser::chain(Op op) {
  const std::uint32_t begin = in.at();
  std::vector<Ref> parts;
  do parts.push_back(op == Op::any ? chain(Op::all) : negation());
  while (in.take_word(op == Op::any ? "OR" : "AND"));
  return parts.size() == 1 ? parts.front() : add(op, parts, begin);
}

Ref Parser::negation() {
  const std::uint32_t begin = in.at();
  bool negated = false;
  while (in.take_word("NOT")) negated = !negated;
  const Ref term = comparison();
  return negated ? add(Op::negation, {term}, begin) : term;
}

Ref Parser::comparison() {
  const std::uint32_t begin = in.at();
  const Ref left = sum();
  if (is_of_rules() && in.take("=~")) return add(Op::matches_filter, {left, sum()}, begin);
  if (in.take("<>") || in.take("!=")) return add(Op::unequal, {left, sum()}, begin);
  if (in.take("=")) return add(Op::equal, {left, sum()}, begin);
  if (in.take("<=")) return add(Op::less_or_equal, {left, sum()}, begin);
  if (in.take(">=")) return add(Op::less_or_equal, {sum(), left}, begin);
  if (in.take("<")) return add(Op::less, {left, sum()}, begin);
  if (in.take(">")) return add(Op::less, {sum(), left}, begin);

  const bool is = in.take_word("IS"), negated = in.take_word("NOT");
  Ref term = left;
  if (is) {
    in.expect_word("NULL");
    term = add(Op::is_null, {left}, begin);
  } else if (in.take_word("BETWEEN")) {
    term = between(left, begin);
  } else if (in.take_word("LIKE")) {
    term = like(left, begin);
  } else if (const auto op = take_text_operator()) {
    term = add(*op, {left, primary()}, begin);
  } else if (in.take_word("IN")) {
    in.expect("(");
    std::vector<Ref> terms{left, expression()};
    append_until(")", terms);
    term = add(Op::one_of, terms, begin);
  } else if (negated) {
    in.fail_expecting("BETWEEN, IN or LIKE");
  }
  return negated ? add(Op::negation, {term}, begin) : term;
}

void Parser::append_until(std::string_view closing, std::vector<Ref>& terms) {
  while (in.take(",")) terms.push_back(expression());
  in.expect(closing);
}

Ref Parser::between(Ref value, std::uint32_t begin) {
  const Ref least = sum();
  in.expect_word("AND");
  const Ref most = sum();
  return add(Op::all, {add(Op::less_or_equal, {least, value}, begin), add(Op::less_or_equal, {value, most}, begin)},
             begin);
}

Ref Parser::like(Ref value, std::uint32_t begin) {
  if (!is_at_text() && !is_of_rules()) in.fail_expecting("a pattern");
  const Ref pattern = is_of_rules() ? sum() : primary();
  std::int32_t escape = -1;
  if (in.take_word("ESCAPE")) {
    const Scanner before = in;
    const std::string said = is_at_text() ? in.take_quoted(in.rest().front()) : "";
    if (said.size() != 1) before.fail_expecting("one character to escape with");
    escape = static_cast<unsigned char>(said.front());
  }
  const Ref term = add(Op::like, {value, pattern}, begin);
  to_.terms[term].number = escape;
  return term;
}

Ref Parser::sum() {
  const std::uint32_t begin = in.at();
  for (Ref left = product();;) {
    if (in.take("+"))
      left = add(Op::plus, {left, product()}, begin);
    else if (in.take("-"))
      left = add(Op::minus, {left, product()}, begin);
    else
      return left;
  }
}

Ref Parser::product() {
  const std::uint32_t begin = in.at();
  for (Ref left = signed_term();;) {
    if (in.take("*"))
      left = add(Op::times, {left, signed_term()}, begin);
    else if (in.take("/"))
      left = add(Op::divided, {left, signed_term()}, begin);
    else if (is_of_rules() && in.take_word("DIV"))
      left = add(Op::quotient, {left, signed_term()}, begin);
    else if (in.take("%") || (is_of_rules() && in.take_word("MOD")))
      left = add(Op::remainder, {left, signed_term()}, begin);
    else
      return left;
  }
}

Ref Parser::signed_term() {
  const std::uint32_t begin = in.at();
  const bool is_negative = in.take("-");
  if (!is_negative) in.take("+");
  const std::uint32_t own = in.at();
  const Ref term = is_of_rules() ? steps_behind(primary(), own) : primary();
  if (!is_negative) return term;
  if (const Value value = to_.terms[term].value; to_.terms[term].op == Op::literal && !value.digits().empty()) {
    const std::string_view digits = value.digits();
    const std::string negated = digits.starts_with('-') ? std::string(digits.substr(1)) : '-' + std::string(digits);
    return literal(Value::of_written({negated, -value.real()}), begin);
  }
  // A literal stays one, for the index. None is the least integer, so it cannot overflow.
  if (const Value value = to_.terms[term].value; to_.terms[term].op == Op::literal && value.is_number())
    return literal(value.is(Value::Kind::real) ? Value::of_real(-value.real()) : Value::of_integer(-value.integer()),
                   begin);
  return add(Op::minus, {literal(Value::of_integer(0), begin), term}, begin);
}

}  // namespace braid::rules
