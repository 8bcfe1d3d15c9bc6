// Braid, Apache-2.0.
#include "rules/operations.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "model/decimal.hpp"
#include "rules/json_text.hpp"

namespace braid::rules {

void fail(std::string text) {
  throw Problem{std::move(text)};
}

void check_depth(int depth) {
  if (depth > 2 * max_value_depth) fail("the value is nested too deeply");
}

std::string kind_name(Value value) {
  constexpr const char* names[] = {"nothing", "null",  "true or false", "an integer", "a number with a fraction",
                                   "a text",  "bytes", "a list",        "a map"};
  return names[static_cast<int>(value.kind())];
}

Value number_in(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  if (text.empty() || text.size() > 400 || text.back() < '0' || text.back() > '9') return {};
  const char *const begin = text.data(), *const end = begin + text.size();
  std::int64_t integer = 0;
  if (const auto read = std::from_chars(begin, end, integer); read.ptr == end && read.ec == std::errc())
    return Value::of_integer(integer);
  double real = 0;
  const auto read = std::from_chars(begin, end, real);
  return read.ptr == end && read.ec == std::errc() ? Value::of_real(real) : Value();
}

Value finite(double real) {
  if (!std::isfinite(real)) fail("the result is not a number, or is too large");
  return Value::of_real(real);
}

namespace {

/// Different numbers can have the same nearest double. Then their digits decide, unless one was computed.
std::partial_ordering order_of_numbers(Value a, Value b, Evaluation& evaluation) {
  const auto is_computed = [](Value it) { return it.is(Kind::real) && it.digits().empty(); };
  const std::partial_ordering order = a.real() <=> b.real();
  if (order != 0 || is_computed(a) || is_computed(b)) return order;
  evaluation.spend(200 + 2 * (a.digits().size() + b.digits().size()));
  const auto exact = [](Value it) {
    return it.is(Kind::integer) ? Decimal::parse(std::to_string(it.integer())) : Decimal::parse(it.digits());
  };
  return exact(a) <=> exact(b);
}

}  // namespace

std::partial_ordering order_of(Value a, Value b, Evaluation& evaluation) {
  if (a.is(Kind::integer) && b.is(Kind::integer)) return a.integer() <=> b.integer();
  if (a.is_number() && b.is_number()) return order_of_numbers(a, b, evaluation);
  if (a.kind() != b.kind() || !(a.is(Kind::text) || a.is(Kind::bytes))) return std::partial_ordering::unordered;
  evaluation.spend(std::min(a.text().size(), b.text().size()) / 8);
  return a.text() <=> b.text();
}

bool is_same(Value a, Value b, Evaluation& evaluation, int depth) {
  check_depth(depth);
  evaluation.spend(15);
  if (a.kind() != b.kind() || a.is_number() || a.is(Kind::text) || a.is(Kind::bytes))
    return order_of(a, b, evaluation) == 0;
  if (a.items().size() != b.items().size() || a.members().size() != b.members().size()) return false;
  for (std::size_t i = 0; i < a.items().size(); ++i)
    if (!is_same(a.items()[i], b.items()[i], evaluation, depth + 1)) return false;
  for (const Member& each : a.members())
    if (!is_same(each.value, member_of(b, each.name, evaluation), evaluation, depth + 1)) return false;
  return a.is_true() == b.is_true();
}

Value as_kind_of(Value other, Value value, Evaluation& evaluation) {
  if (!value.is(Kind::text)) return value;
  const std::string_view text = value.text();
  if (other.is(Kind::boolean) && (text == "true" || text == "false")) return Value::of_boolean(text == "true");
  if (!other.is_number()) return value;
  evaluation.spend(30 + 4 * std::min<std::size_t>(text.size(), 400));
  const Value number = number_in(text);
  if (number.is(Kind::real) && is_json_number(text)) return evaluation.written_number(text);
  return number.is_missing() ? value : number;
}

bool is_field(Field field, Value text, Evaluation& evaluation) {
  const std::string_view own = evaluation.field(field).text();
  return text.text().data() == own.data() && text.text().size() == own.size();
}

Value opened(Value value, Evaluation& evaluation) {
  if (!value.is(Kind::text)) return value;
  if (is_field(Field::payload, value, evaluation)) return evaluation.document();
  if (is_field(Field::key, value, evaluation))
    if (const auto key = evaluation.message().decoded_key(evaluation)) return *key;
  return read_json(value.text(), evaluation);
}

Value member_of(Value map, std::string_view name, Evaluation& evaluation) {
  const std::span<const Member> members = map.members();
  evaluation.spend(members.size() * (4 + name.size() / 16));
  for (auto each = members.rbegin(); each != members.rend(); ++each)
    if (each->name == name) return each->value;
  return {};
}

Value with_member(Value map, std::span<const Value> path, Value value, Evaluation& evaluation) {
  if (path.empty()) return value;
  check_depth(static_cast<int>(std::min<std::size_t>(path.size(), INT32_MAX)));
  map = opened(map, evaluation);
  const std::string_view name = path.front().text();
  const Value inner = with_member(member_of(map, name, evaluation), path.subspan(1), value, evaluation);
  const std::span<const Member> old = map.members();
  std::size_t at = old.size();
  for (std::size_t i = 0; i < old.size(); ++i)
    if (old[i].name == name) at = i;
  const std::span<Member> members = evaluation.new_map(std::max(old.size(), at + 1));
  std::copy(old.begin(), old.end(), members.begin());
  members[at] = {name, inner};
  return Value::of_map(members);
}

Value new_map_of(std::span<const Member> members, Evaluation& evaluation) {
  const std::span<Member> made = evaluation.new_map(members.size());
  std::copy(members.begin(), members.end(), made.begin());
  return Value::of_map(made);
}

Value new_list_of(std::span<const Value> items, Evaluation& evaluation) {
  const std::span<Value> made = evaluation.new_list(items.size());
  std::copy(items.begin(), items.end(), made.begin());
  return Value::of_list(made);
}

Value values_of(std::span<const Member> members, Evaluation& evaluation) {
  const std::span<Value> made = evaluation.new_list(members.size());
  for (std::size_t i = 0; i < made.size(); ++i) made[i] = members[i].value;
  return Value::of_list(made);
}

std::size_t behind_character(std::string_view text, std::size_t at) {
  const std::size_t end = std::min(text.size(), at + 4);
  for (++at; at < end && (text[at] & 0xc0) == 0x80;) ++at;
  return at;
}

/// Goes back to the last `%` only, which is enough.
bool is_like(std::string_view text, std::string_view pattern, int escape, Evaluation& evaluation) {
  for (std::size_t at = 0, in_pattern = 0, retry_at = 0, retry_pattern = 0;;) {
    evaluation.spend(3);
    const bool is_escaped =
        in_pattern + 1 < pattern.size() && static_cast<unsigned char>(pattern[in_pattern]) == escape;
    const std::size_t wanted = in_pattern + (is_escaped ? 1 : 0);
    const bool has_more = wanted < pattern.size();
    if (has_more && !is_escaped && pattern[wanted] == '%') {
      retry_pattern = ++in_pattern;
      retry_at = at;
      if (in_pattern == pattern.size()) return true;
    } else if (at == text.size()) {
      return !has_more;
    } else if (has_more && !is_escaped && pattern[wanted] == '_') {
      at = behind_character(text, at);
      ++in_pattern;
    } else if (has_more && pattern[wanted] == text[at]) {
      ++at;
      in_pattern = wanted + 1;
    } else if (retry_pattern > 0) {
      at = retry_at = behind_character(text, retry_at);
      in_pattern = retry_pattern;
    } else {
      return false;
    }
  }
}

bool filter_matches(std::string_view filter, std::string_view name) {
  if (name.starts_with('$') && !filter.starts_with('$')) return false;
  for (;;) {
    if (filter == "#") return true;
    const std::size_t in_filter = filter.find('/'), in_name = name.find('/');
    if (const std::string_view level = filter.substr(0, in_filter); level != "+" && level != name.substr(0, in_name))
      return false;
    if (in_filter == std::string_view::npos) return in_name == std::string_view::npos;
    filter.remove_prefix(in_filter + 1);
    if (in_name == std::string_view::npos) return filter == "#";
    name.remove_prefix(in_name + 1);
  }
}

}  // namespace braid::rules
