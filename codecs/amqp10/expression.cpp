// Braid, Apache-2.0.
#include "codecs/amqp10/expression.hpp"

#include <cmath>

namespace braid::amqp10 {

namespace {

using Is = Operand::Is;

constexpr std::uint64_t kStepsOfTerm = 20, kStepsOfMapByte = 4;

Operand truth(bool value) {
  return {Is::boolean, value ? 1 : 0};
}
Operand text_operand(std::string_view text) {
  return {.is = Is::text, .text = text};
}
bool is_truth(const Operand& operand, bool value) {
  return operand.is == Is::boolean && (operand.integer != 0) == value;
}
bool is_number(const Operand& operand) {
  return operand.is == Is::integer || operand.is == Is::real;
}
double real_of(const Operand& operand) {
  return operand.is == Is::real ? operand.real : static_cast<double>(operand.integer);
}

Operand compare(Op op, const Operand& a, const Operand& b) {
  const auto by = [op](const auto& x, const auto& y) {
    return truth(op == Op::equal ? x == y : op == Op::less ? x < y : x <= y);
  };
  if (a.is == Is::integer && b.is == Is::integer) return by(a.integer, b.integer);
  if (is_number(a) && is_number(b)) return by(real_of(a), real_of(b));
  if (a.is != b.is || a.is == Is::unknown) return {};
  if (a.is == Is::boolean) return op == Op::equal ? by(a.integer, b.integer) : Operand();
  return by(a.text, b.text);
}

/// Unknown where it overflows, or divides by zero.
Operand calculate_integers(Op op, std::int64_t a, std::int64_t b) {
  Operand result{Is::integer};
  if (op == Op::plus) return __builtin_add_overflow(a, b, &result.integer) ? Operand() : result;
  if (op == Op::minus) return __builtin_sub_overflow(a, b, &result.integer) ? Operand() : result;
  if (op == Op::times) return __builtin_mul_overflow(a, b, &result.integer) ? Operand() : result;
  if (b == 0 || (a == INT64_MIN && b == -1)) return {};
  return {Is::integer, op == Op::divided ? a / b : a % b};
}

Operand calculate(Op op, const Operand& a, const Operand& b) {
  if (!is_number(a) || !is_number(b)) return {};
  if (a.is == Is::integer && b.is == Is::integer) return calculate_integers(op, a.integer, b.integer);
  const double x = real_of(a), y = real_of(b);
  return {Is::real, 0,
          op == Op::plus      ? x + y
          : op == Op::minus   ? x - y
          : op == Op::times   ? x * y
          : op == Op::divided ? x / y
                              : std::fmod(x, y)};
}

std::size_t behind_character(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && (text[at] & 0xc0) == 0x80;) ++at;
  return at;
}

}  // namespace

Operand Operand::of(const Value& value) {
  switch (value.type()) {
    case Type::boolean:
      return truth(value.as_bool());
    case Type::unsigned_integer:
      if (value.as_integer() < 0) return {Is::real, 0, static_cast<double>(value.as_unsigned())};
      [[fallthrough]];
    case Type::signed_integer:
    case Type::character:
    case Type::timestamp:
      return {Is::integer, value.as_integer()};
    case Type::real:
      return {Is::real, 0, value.as_real()};
    case Type::string:
    case Type::symbol:
      return text_operand(value.bytes());
    case Type::binary:
    case Type::uuid:
      return {.is = Is::bytes, .text = value.bytes()};
    default:
      return {};
  }
}

class Expression::Evaluation {
 public:
  Evaluation(const std::vector<Term>& terms, const Message& message, std::int64_t now_ms)
      : terms_(terms), message_(message), now_ms_(now_ms) {}
  std::uint64_t steps() const { return steps_; }

  Operand evaluate(Ref ref) {
    if ((steps_ += kStepsOfTerm) > most_steps) return {};
    const Term& term = terms_[ref];
    if (term.op < Op::negation) return leaf(term);
    const Operand left = evaluate(term.left);
    if (term.op == Op::negation) return left.is == Is::boolean ? truth(left.integer == 0) : Operand();
    if (term.op == Op::is_null) return truth(left.is == Is::unknown);
    if (term.op <= Op::disjunction) return connect(term.op == Op::disjunction, left, term.right);
    const Operand right = evaluate(term.right);
    steps_ += std::min(left.text.size(), right.text.size()) / 8;
    if (term.op <= Op::less_or_equal) return compare(term.op, left, right);
    if (term.op <= Op::remainder) return calculate(term.op, left, right);
    if (left.is != Is::text || right.is != Is::text) return {};
    if (term.op == Op::like) return truth(is_like(left.text, right.text, term.number));
    return truth(term.op == Op::starts_with ? left.text.starts_with(right.text) : left.text.ends_with(right.text));
  }

 private:
  /// `decisive`: what settles it when one side is that.
  Operand connect(bool decisive, const Operand& left, Ref other) {
    if (is_truth(left, decisive)) return left;
    const Operand right = evaluate(other);
    return is_truth(right, decisive) || (is_truth(left, !decisive) && is_truth(right, !decisive)) ? right : Operand();
  }

  Operand leaf(const Term& term) {
    const Header& header = message_.header;
    switch (term.op) {
      case Op::now:
        return {Is::integer, now_ms_};
      case Op::property:
        return property(term);
      case Op::application_property:
        return entry(message_.application_properties, term.text);
      case Op::annotation:
        return entry(message_.annotations, term.text);
      case Op::durable:
        return truth(header.durable);
      case Op::priority:
        return {Is::integer, header.priority.value_or(Header::default_priority)};
      case Op::delivery_count:
        return {Is::integer, header.delivery_count + term.number};
      case Op::jms_delivery_mode:
        return text_operand(header.durable ? "PERSISTENT" : "NON_PERSISTENT");
      case Op::jms_id:
        return as_jms_text(property(term));
      default:
        return {term.is, term.number, term.real, term.text};
    }
  }
  static Operand as_jms_text(const Operand& id) { return id.is == Is::bytes ? text_operand(id.text) : id; }
  Operand property(const Term& term) {
    steps_ += kStepsOfTerm * property_names.size();
    return Operand::of(message_.property(static_cast<Property>(term.number)));
  }
  Operand entry(const Value& map, std::string_view name) {
    steps_ += map.bytes().size() * kStepsOfMapByte;
    return Operand::of(map.find(name));
  }

  /// Goes back to the last `%` only, which is enough.
  bool is_like(std::string_view text, std::string_view pattern, std::int64_t escape) {
    std::size_t at = 0, in_pattern = 0, retry_at = 0, retry_pattern = 0;
    while ((steps_ += 2) <= most_steps) {
      const bool is_escaped = in_pattern + 1 < pattern.size() && pattern[in_pattern] == escape;
      const std::size_t wanted = in_pattern + (is_escaped ? 1 : 0);
      const bool has_more = wanted < pattern.size();
      if (has_more && !is_escaped && pattern[wanted] == '%') {
        retry_pattern = ++in_pattern;
        retry_at = at;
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
        break;
      }
    }
    return false;
  }

  const std::vector<Term>& terms_;
  const Message& message_;
  const std::int64_t now_ms_;
  std::uint64_t steps_ = 0;
};

Expression::Ref Expression::add_literal(const Operand& value) {
  const Ref ref = add_field(Op::literal, value.integer, value.text);
  terms_.back().is = value.is;
  terms_.back().real = value.real;
  return ref;
}

Expression::Ref Expression::add_field(Op op, std::int64_t number, std::string_view name) {
  const Ref ref = add(op, 0, 0, number);
  terms_.back().text = name;
  return ref;
}

Expression::Ref Expression::add(Op op, Ref left, Ref right, std::int64_t number) {
  terms_.push_back({.op = op, .left = left, .right = right, .number = number});
  return static_cast<Ref>(terms_.size() - 1);
}

std::size_t Expression::memory_bytes() const {
  std::size_t bytes = terms_.capacity() * sizeof(Term);
  for (const Term& term : terms_) bytes += term.text.size();
  return bytes;
}

bool Expression::matches(const Message& message, std::int64_t now_ms, std::uint64_t& steps) const {
  Evaluation evaluation(terms_, message, now_ms);
  bool all = true;
  for (const Ref condition : conditions_) all = all && is_truth(evaluation.evaluate(condition), true);
  steps += evaluation.steps();
  return all && evaluation.steps() <= most_steps;
}

}  // namespace braid::amqp10
