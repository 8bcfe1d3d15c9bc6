// Braid, Apache-2.0.
#include "codecs/amqp10/sql.hpp"

#include <algorithm>
#include <charconv>

namespace braid::amqp10 {

namespace {

constexpr int kMostNesting = 32;
/// Evaluation goes as deep as a chain of them is long.
constexpr std::size_t kMostTerms = 1024;

struct NamedField {
  std::string_view name;
  Expression::Op op;
  int number = 0;
};
constexpr int number_of(Property property) {
  return static_cast<int>(property);
}
constexpr NamedField kJmsFields[] = {
    {"JMSDeliveryMode", Op::jms_delivery_mode},
    {"JMSPriority", Op::priority},
    {"JMSXDeliveryCount", Op::delivery_count, 1},
    {"JMSMessageID", Op::jms_id, number_of(Property::message_id)},
    {"JMSCorrelationID", Op::jms_id, number_of(Property::correlation_id)},
    {"JMSXUserID", Op::jms_id, number_of(Property::user_id)},
    {"JMSType", Op::property, number_of(Property::subject)},
    {"JMSTimestamp", Op::property, number_of(Property::creation_time)},
    {"JMSExpiration", Op::property, number_of(Property::absolute_expiry_time)},
    {"JMSXGroupID", Op::property, number_of(Property::group_id)},
    {"JMSXGroupSeq", Op::property, number_of(Property::group_sequence)},
};
constexpr NamedField kHeaderFields[] = {
    {"durable", Op::durable},
    {"priority", Op::priority},
    {"delivery-count", Op::delivery_count},
};
constexpr std::string_view kKeywords[] = {"AND", "OR", "NOT", "BETWEEN", "LIKE", "IN", "IS", "ESCAPE"};

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
bool is_of_name(char c) {
  return is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c == '$' || (c & 0x80) != 0;
}

/// Recursive descent, from the weakest operator to the strongest. Behind a mistake the text is empty, so all returns.
class SqlParser {
  using Ref = Expression::Ref;

 public:
  SqlParser(std::string_view text, Dialect dialect, Expression& into) : rest_(text), dialect_(dialect), to_(into) {}

  std::string parse() {
    skip(0);
    if (rest_.empty() && dialect_ == Dialect::jms) return {};  // an empty selector is none
    to_.require(disjunction());
    if (!rest_.empty()) fail("the end");
    return problem_.empty() && to_.terms() > kMostTerms ? "it has too many terms" : problem_;
  }

 private:
  Ref disjunction() {
    if (++nesting_ > kMostNesting) return fail("less nesting");
    Ref left = conjunction();
    while (take_word("OR")) left = to_.add(Op::disjunction, left, conjunction());
    --nesting_;
    return left;
  }
  Ref conjunction() {
    Ref left = negation();
    while (take_word("AND")) left = to_.add(Op::conjunction, left, negation());
    return left;
  }
  Ref negation() {
    bool negated = false;
    while (take_word("NOT")) negated = !negated;
    return negated_if(negated, comparison());
  }
  Ref negated_if(bool negated, Ref term) { return negated ? to_.add(Op::negation, term) : term; }

  Ref comparison() {
    const Ref left = sum();
    if (take("<>") || take("!=")) return to_.add(Op::negation, to_.add(Op::equal, left, sum()));
    if (take("=")) return to_.add(Op::equal, left, sum());
    if (take("<=")) return to_.add(Op::less_or_equal, left, sum());
    if (take(">=")) return to_.add(Op::less_or_equal, sum(), left);
    if (take("<")) return to_.add(Op::less, left, sum());
    if (take(">")) return to_.add(Op::less, sum(), left);
    const bool is = take_word("IS"), negated = take_word("NOT");
    if (is) return take_word("NULL") ? negated_if(negated, to_.add(Op::is_null, left)) : fail("NULL");
    if (take_word("BETWEEN")) return negated_if(negated, between(left));
    if (take_word("IN")) return negated_if(negated, one_of(left));
    if (take_word("LIKE")) return negated_if(negated, like(left));
    return negated ? fail("BETWEEN, IN or LIKE") : left;
  }
  Ref between(Ref value) {
    const Ref from = to_.add(Op::less_or_equal, sum(), value);
    if (!take_word("AND")) return fail("AND");
    return to_.add(Op::conjunction, from, to_.add(Op::less_or_equal, value, sum()));
  }
  Ref one_of(Ref value) {
    if (!take("(")) return fail("(");
    Ref any = to_.add(Op::equal, value, sum());
    while (take(",")) any = to_.add(Op::disjunction, any, to_.add(Op::equal, value, sum()));
    return take(")") ? any : fail(")");
  }
  Ref like(Ref value) {
    if (!is_at_string()) return fail("a pattern");
    const Ref pattern = string_literal();
    if (!take_word("ESCAPE")) return to_.add(Op::like, value, pattern, INT64_MAX);
    const std::string escape = is_at_string() ? quoted(rest_.front()) : "";
    return escape.size() == 1 ? to_.add(Op::like, value, pattern, escape.front())
                              : fail("one character to escape with");
  }

  Ref sum() {
    for (Ref left = product();;) {
      if (take("+"))
        left = to_.add(Op::plus, left, product());
      else if (take("-"))
        left = to_.add(Op::minus, left, product());
      else
        return left;
    }
  }
  Ref product() {
    for (Ref left = signed_term();;) {
      if (take("*"))
        left = to_.add(Op::times, left, signed_term());
      else if (take("/"))
        left = to_.add(Op::divided, left, signed_term());
      else if (take("%"))
        left = to_.add(Op::remainder, left, signed_term());
      else
        return left;
    }
  }
  Ref signed_term() {
    if (!take("-")) {
      take("+");
      return primary();
    }
    const Ref zero = to_.add_literal({Operand::Is::integer});
    return to_.add(Op::minus, zero, primary());
  }

  Ref primary() {
    if (take("(")) {
      const Ref inner = disjunction();
      return take(")") ? inner : fail(")");
    }
    if (is_at_string()) return string_literal();
    if (rest_.starts_with("0x") || rest_.starts_with("0X")) return hexadecimal();
    if (!rest_.empty() && (is_digit(rest_.front()) || rest_.front() == '.')) return number();
    if (take_word("TRUE")) return to_.add_literal({Operand::Is::boolean, 1});
    if (take_word("FALSE")) return to_.add_literal({Operand::Is::boolean, 0});
    if (take_word("NULL")) return to_.add_literal({});
    if (dialect_ == Dialect::jms) return jms_field();
    if (take("UTC(")) return take(")") ? to_.add_field(Op::now) : fail(")");
    return amqp_field();
  }
  bool is_at_string() const { return rest_.starts_with('\'') || (dialect_ == Dialect::amqp && rest_.starts_with('"')); }
  Ref string_literal() {
    const std::string text = quoted(rest_.front());
    return to_.add_literal({.is = Operand::Is::text, .text = text});
  }
  Ref number() {
    const char *const begin = rest_.data(), *const end = begin + rest_.size();
    Operand value;
    const auto real = std::from_chars(begin, end, value.real), whole = std::from_chars(begin, end, value.integer);
    if (real.ec != std::errc()) return fail("a number");
    value.is = whole.ec == std::errc() && whole.ptr == real.ptr ? Operand::Is::integer : Operand::Is::real;
    const bool has_suffix = real.ptr != end && std::string_view("lLfFdD").find(*real.ptr) != std::string_view::npos;
    skip(static_cast<std::size_t>(real.ptr - begin) + (has_suffix ? 1 : 0));
    return to_.add_literal(value);
  }
  /// A number to JMS, bytes to AMQP.
  Ref hexadecimal() {
    const std::string_view digits = word().substr(2);
    const std::size_t step = dialect_ == Dialect::jms ? digits.size() : 2;
    if (digits.empty() || digits.size() % step != 0) return fail("pairs of hexadecimal digits");
    std::int64_t value = 0;
    std::string bytes;
    for (const char* at = digits.data(); at != digits.data() + digits.size(); at += step) {
      if (const auto read = std::from_chars(at, at + step, value, 16); read.ptr != at + step || read.ec != std::errc())
        return fail("hexadecimal digits");
      bytes += static_cast<char>(value);
    }
    skip(word().size());
    return to_.add_literal(dialect_ == Dialect::jms ? Operand{Operand::Is::integer, value}
                                                    : Operand{.is = Operand::Is::bytes, .text = bytes});
  }

  Ref jms_field() {
    const std::string name = rest_.starts_with('"') ? quoted('"') : take_name();
    for (const NamedField& field : kJmsFields)
      if (field.name == name) return to_.add_field(field.op, field.number);
    return to_.add_field(Op::application_property, 0, name);
  }
  Ref amqp_field() {
    const auto take_section = [this](std::string_view name) {
      const std::string_view said = word();
      if ((said != name && said != name.substr(0, 1)) || !rest_.substr(said.size()).starts_with('.')) return false;
      return skip(said.size() + 1), true;
    };
    const auto key = [this] { return rest_.starts_with('[') ? quoted(']') : take_name(); };
    const auto field_name = [&] {
      std::string name = key();
      std::replace(name.begin(), name.end(), '_', '-');
      return name;
    };
    if (take_section("header")) {
      const std::string name = field_name();
      for (const NamedField& field : kHeaderFields)
        if (field.name == name) return to_.add_field(field.op);
      return fail("durable, priority or delivery_count");
    }
    if (take_section("properties")) {
      const auto found = std::find(property_names.begin(), property_names.end(), field_name());
      if (found == property_names.end()) return fail("a field of the properties");
      return to_.add_field(Op::property, found - property_names.begin());
    }
    if (take_section("message_annotations")) return to_.add_field(Op::annotation, 0, key());
    take_section("application_properties");
    return to_.add_field(Op::application_property, 0, key());
  }

  // Tokens. `rest_` never begins with a space.
  void skip(std::size_t count) {
    rest_.remove_prefix(count);
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n\f"), rest_.size()));
  }
  bool take(std::string_view sign) {
    if (!rest_.starts_with(sign)) return false;
    skip(sign.size());
    return true;
  }
  std::string_view word() const { return {rest_.begin(), std::find_if_not(rest_.begin(), rest_.end(), is_of_name)}; }
  bool is_at_word(std::string_view upper) const {
    const std::string_view said = word();
    return std::equal(said.begin(), said.end(), upper.begin(), upper.end(),
                      [](char a, char b) { return a == b || a == (b | 0x20); });
  }
  bool take_word(std::string_view upper) { return is_at_word(upper) && (skip(upper.size()), true); }
  std::string take_name() {
    const std::string name(word());
    const bool is_keyword =
        std::any_of(std::begin(kKeywords), std::end(kKeywords), [this](auto each) { return is_at_word(each); });
    if (name.empty() || is_keyword) return fail("a name or a value"), "";
    skip(name.size());
    return name;
  }
  /// From behind the first character up to `closing`, which stands for itself when it is doubled.
  std::string quoted(char closing) {
    std::string text;
    for (std::size_t at = 1; at < rest_.size(); text += rest_[at++])
      if (rest_[at] == closing && (++at == rest_.size() || rest_[at] != closing)) return skip(at), text;
    return fail("a closing quote"), "";
  }
  Ref fail(std::string_view expected) {
    if (problem_.empty())
      problem_.append("expected ")
          .append(expected)
          .append(rest_.empty() ? " at the end" : " at: ")
          .append(rest_.substr(0, 40));
    rest_ = {};
    return to_.add_literal({});
  }

  std::string_view rest_;
  const Dialect dialect_;
  Expression& to_;
  int nesting_ = 0;
  std::string problem_;
};

}  // namespace

std::string parse_sql(std::string_view text, Dialect dialect, Expression& into) {
  if (text.size() > max_sql_bytes) return "it is longer than 4096 bytes";
  return SqlParser(text, dialect, into).parse();
}

}  // namespace braid::amqp10
