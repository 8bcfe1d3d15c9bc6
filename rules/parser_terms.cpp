// Braid, Apache-2.0.
#include <algorithm>
#include <charconv>

#include "config/suggest.hpp"
#include "model/decimal.hpp"
#include "rules/fields.hpp"
#include "rules/functions/function.hpp"
#include "rules/parser.hpp"

namespace braid::rules {

namespace {

constexpr std::string_view kKeywords[] = {"AND", "OR", "NOT", "BETWEEN", "LIKE", "IN", "IS", "ESCAPE"};
constexpr std::string_view kKeywordsOfRules[] = {"SELECT", "FROM", "WHERE", "AS",   "FOREACH", "DO",
                                                 "INCASE", "WHEN", "THEN",  "ELSE", "END"};
constexpr std::string_view kSections[] = {"header", "properties", "message_annotations", "application_properties"};
constexpr std::size_t kMostSteps = 32;

bool begins_with_digit(std::string_view text) {
  return !text.empty() && text.front() >= '0' && text.front() <= '9';
}

[[noreturn]] void fail_unknown(std::string_view what, std::string_view name, Place place,
                               const std::vector<std::string_view>& known, std::string_view hint = {}) {
  const std::string_view near = name.size() > 64 ? "" : nearest_name(name, known);
  throw Problem{"there is no " + std::string(what) + " '" + std::string(name.substr(0, 64)) + "'" +
                    (near.empty() ? std::string(hint) : "; did you mean '" + std::string(near) + "'?"),
                place};
}

}  // namespace

bool Parser::is_at_text() const {
  return in.rest().starts_with('\'') || (scope.dialect != Dialect::jms && in.rest().starts_with('"'));
}

void Parser::expect_name() const {
  const auto is_here = [this](std::string_view keyword) { return in.is_at_word(keyword); };
  if (in.word().empty() || std::any_of(std::begin(kKeywords), std::end(kKeywords), is_here) ||
      (is_of_rules() && std::any_of(std::begin(kKeywordsOfRules), std::end(kKeywordsOfRules), is_here)))
    in.fail_expecting("a name or a value");
}

Ref Parser::primary() {
  const std::uint32_t begin = in.at();
  if (in.take("(")) {
    const Ref inner = expression();
    in.expect(")");
    return inner;
  }
  if (is_at_text()) return literal(Value::of_text(in.take_quoted(in.rest().front())), begin);
  if (in.rest().starts_with("0x") || in.rest().starts_with("0X")) return hexadecimal();
  if (begins_with_digit(in.rest()) || in.rest().starts_with('.')) return number();
  if (in.take_word("TRUE")) return literal(Value::of_boolean(true), begin);
  if (in.take_word("FALSE")) return literal(Value::of_boolean(false), begin);
  if (in.take_word("NULL")) return literal(is_of_rules() ? Value::null() : Value(), begin);
  if (scope.dialect == Dialect::amqp && in.take("UTC(")) return in.expect(")"), add(Op::now, {}, begin);
  if (!is_of_rules()) return term_of_selector();

  if (in.take_word("UNDEFINED")) return literal({}, begin);
  if (in.take_word("CASE")) return choice(begin);
  if (in.take("[")) return list(begin);
  expect_name();
  Scanner behind = in;
  behind.skip(in.word().size());
  return behind.take("(") ? call() : named();
}

Ref Parser::number() {
  const std::uint32_t begin = in.at();
  const char *const first = in.rest().data(), *const end = first + in.rest().size();
  std::int64_t integer = 0;
  double real = 0;
  auto as_real = std::from_chars(first, end, real);
  const auto as_integer = std::from_chars(first, end, integer);
  if (as_real.ec != std::errc()) in.fail_expecting("a number");
  if (std::string_view(as_integer.ptr, end).starts_with("..")) as_real.ptr = as_integer.ptr;  // 1..5
  const bool has_suffix =
      !is_of_rules() && as_real.ptr != end && std::string_view("lLfFdD").find(*as_real.ptr) != std::string_view::npos;
  in.skip(static_cast<std::size_t>(as_real.ptr - first) + (has_suffix ? 1 : 0));
  const bool is_integer = as_integer.ec == std::errc() && as_integer.ptr == as_real.ptr;
  // Selectors follow JMS, where such a literal is a double.
  if (const WrittenNumber written{{first, as_real.ptr}, real};
      !is_integer && is_of_rules() && written.text.size() > max_digits_of_real && is_json_number(written.text))
    return literal(Value::of_written(written), begin);
  return literal(is_integer ? Value::of_integer(integer) : Value::of_real(real), begin);
}

/// Bytes to AMQP, a number to the others.
Ref Parser::hexadecimal() {
  const std::uint32_t begin = in.at();
  const std::string_view digits = in.word().substr(2);
  const std::size_t step = scope.dialect == Dialect::amqp ? 2 : digits.size();
  if (digits.empty() || digits.size() % step != 0) in.fail_expecting("pairs of hexadecimal digits");
  std::int64_t value = 0;
  std::string bytes;
  for (const char* at = digits.data(); at != digits.data() + digits.size(); at += step) {
    if (const auto read = std::from_chars(at, at + step, value, 16); read.ptr != at + step || read.ec != std::errc())
      in.fail_expecting("hexadecimal digits");
    bytes += static_cast<char>(value);
  }
  in.skip(in.word().size());
  return literal(scope.dialect == Dialect::amqp ? Value::of_bytes(bytes) : Value::of_integer(value), begin);
}

/// A property is never followed by these signs, so the paths and functions of rules take no name away.
Ref Parser::term_of_selector() {
  const std::uint32_t begin = in.at();
  if (in.rest().starts_with("payload.") || in.rest().starts_with("payload[")) return steps_behind(named(), begin);
  Scanner behind = in;
  behind.skip(in.word().size());
  return !in.word().empty() && behind.take("(") ? (expect_name(), steps_behind(call(), begin)) : property();
}

Ref Parser::property() {
  const std::uint32_t begin = in.at();
  const bool is_amqp = scope.dialect == Dialect::amqp;
  std::string_view section;
  if (const std::string_view said = in.word(); is_amqp && in.rest().substr(said.size()).starts_with('.'))
    for (const std::string_view each : kSections)
      if (said == each || said == each.substr(0, 1)) section = said;
  if (!section.empty()) in.skip(section.size() + 1);

  const Scanner at_name = in;
  std::string name(in.word());
  if (in.rest().starts_with(is_amqp ? '[' : '"')) {
    name = in.take_quoted(is_amqp ? ']' : '"');
  } else {
    expect_name();
    in.skip(name.size());
  }
  auto found = scope.naming(scope.dialect, section, name);
  if (!found) at_name.fail_expecting(found.error());
  return to_.add_property(std::move(*found), in.since(begin));
}

Ref Parser::choice(std::uint32_t begin) {
  const bool has_subject = !in.is_at_word("WHEN");
  const Ref subject = has_subject ? expression() : 0;
  std::vector<Ref> terms;
  in.expect_word("WHEN");
  do {
    const std::uint32_t when = in.at();
    const Ref condition = expression();
    terms.push_back(has_subject ? add(Op::equal, {subject, condition}, when) : condition);
    in.expect_word("THEN");
    terms.push_back(expression());
  } while (in.take_word("WHEN"));
  terms.push_back(in.take_word("ELSE") ? expression() : literal({}, begin));
  in.expect_word("END");
  return add(Op::choice, terms, begin);
}

Ref Parser::list(std::uint32_t begin) {
  if (in.take("]")) return add(Op::list, {}, begin);
  std::vector<Ref> terms{expression()};
  const bool is_range = in.take("..");
  if (is_range) terms.push_back(expression());
  is_range ? in.expect("]") : append_until("]", terms);
  return add(is_range ? Op::range : Op::list, terms, begin);
}

Ref Parser::call() {
  const std::uint32_t begin = in.at();
  std::string name(in.word());
  for (char& each : name) each = each >= 'A' && each <= 'Z' ? static_cast<char>(each | 0x20) : each;
  in.skip(name.size());
  const Function* const function = find_function(name);
  if (!function) fail_unknown("function", name, in.since(begin), function_names());
  in.expect("(");
  std::vector<Ref> arguments;
  if (!in.take(")")) {
    arguments.push_back(expression());
    append_until(")", arguments);
  }
  if (arguments.size() < function->least || arguments.size() > function->most) {
    const std::string most =
        function->most == Function::any_number ? " or more" : " to " + std::to_string(function->most);
    throw Problem{name + " takes " + std::to_string(function->least) + (function->least == function->most ? "" : most) +
                      (function->most == 1 ? " argument" : " arguments") + ", not " + std::to_string(arguments.size()),
                  in.since(begin)};
  }
  const Ref ref = add(Op::call, arguments, begin);
  to_.terms[ref].function = function;
  if (name.starts_with("regex_") && to_.terms[arguments[1]].op == Op::literal) {
    const Term& pattern = to_.terms[arguments[1]];
    if (!pattern.value.is(Kind::text)) throw Problem{"expected a text", pattern.place};
    to_.terms[ref].regex =
        to_.regexes.emplace_back(compile_regex(pattern.value.text(), to_.regex_steps, pattern.place)).get();
  }
  return ref;
}

std::vector<Value> Parser::dotted_name() {
  std::vector<Value> path;
  do path.push_back(take_step());
  while (path.size() < kMostSteps && take_dot());
  return path;
}

bool Parser::take_dot() {
  return !in.rest().starts_with("..") && in.take(".");
}

Value Parser::take_step() {
  if (is_at_text()) return to_.keep(in.take_quoted(in.rest().front()));
  const std::string_view name = in.word();
  if (name.empty()) in.fail_expecting("a name");
  in.skip(name.size());
  return to_.keep(name);
}

/// The last alias that the path here begins with.
std::optional<Ref> Parser::aliased(std::uint32_t begin) {
  const std::string_view first = in.word();
  for (std::size_t i = std::min(scope.columns, to_.columns.size()); i-- > 0;) {
    const Column& column = to_.columns[i];
    if (!column.is_alias || column.path.front().text() != first) continue;
    Scanner ahead = in;
    const auto is_next = [&](const Value& step) {
      return (&step == column.path.data() || ahead.take(".")) && ahead.word() == step.text() && ahead.take(step.text());
    };
    if (!std::all_of(column.path.begin(), column.path.end(), is_next)) continue;
    in = ahead;
    const Ref ref = add(Op::column, {column.term}, begin);
    to_.terms[ref].number = static_cast<std::int32_t>(i);
    return ref;
  }
  return std::nullopt;
}

Ref Parser::named() {
  const std::uint32_t begin = in.at();
  const std::string_view name = in.word();
  if (name != scope.item)
    if (const auto column = aliased(begin)) return *column;
  in.skip(name.size());
  if (name == scope.item) return add(Op::item, {}, begin);
  if (std::find(scope.selected.begin(), scope.selected.end(), name) != scope.selected.end())
    return member(add(Op::selected, {}, begin), to_.keep(name), begin);
  std::vector<std::string_view> known(scope.selected.begin(), scope.selected.end());
  for (const NamedField& each : named_fields()) {
    known.push_back(each.name);
    if (each.name != name) continue;
    const Ref ref = add(Op::field, {}, begin);
    to_.terms[ref].number = each.number;
    return ref;
  }
  for (const Column& each : to_.columns)
    if (each.is_alias && each.path.size() == 1) known.push_back(each.path.front().text());
  fail_unknown("field", name, in.since(begin), known,
               "; write a payload field as payload.NAME, and put strings in quotes");
}

Ref Parser::member(Ref of, Value name, std::uint32_t begin) {
  const Ref ref = add(Op::member, {of}, begin);
  to_.terms[ref].value = name;
  return ref;
}

/// .name, [index] and [first..last]
Ref Parser::steps_behind(Ref term, std::uint32_t begin) {
  for (;;) {
    const bool is_member = take_dot();
    if (!is_member && !in.take("[")) return term;
    if (Term& it = to_.terms[term]; it.op == Op::field && it.number == static_cast<int>(Field::payload))
      it.op = Op::document;
    if (is_member) {
      term = member(term, take_step(), begin);
      continue;
    }
    std::vector<Ref> terms{term, expression()};
    if (in.take("..")) terms.push_back(expression());
    in.expect("]");
    term = add(terms.size() == 2 ? Op::element : Op::slice, terms, begin);
  }
}

}  // namespace braid::rules
