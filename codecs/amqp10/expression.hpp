// Braid, Apache-2.0.
//
// A condition on a message's header, annotations and properties, in SQL's logic of three values: what is missing, or of
// a type that does not fit, is unknown, and only a condition that is true lets a message through. Every kind of filter
// is made into one (filters.hpp, sql.hpp).
#pragma once

#include <string>
#include <vector>

#include "codecs/amqp10/message.hpp"

namespace braid::amqp10 {

struct Operand {
  enum class Is : std::uint8_t { unknown, boolean, integer, real, text, bytes };
  Is is = Is::unknown;
  std::int64_t integer = 0;  ///< of booleans too; times are milliseconds
  double real = 0;
  std::string_view text = {};

  static Operand of(const Value& value);
};

class Expression {
 public:
  enum class Op : std::uint8_t {
    literal,
    now,
    // Of the message: by `Term::number`, or by `Term::text`.
    property,
    application_property,
    annotation,
    durable,
    priority,
    delivery_count,
    jms_delivery_mode,
    jms_id,  ///< a property whose bytes are a text to JMS
    // Of one term.
    negation,
    is_null,
    // Of two.
    conjunction,
    disjunction,
    equal,
    less,
    less_or_equal,
    plus,
    minus,
    times,
    divided,
    remainder,
    starts_with,
    ends_with,
    like,  ///< `Term::number` is its escape character, or none of them
  };
  /// Names a term that was added.
  using Ref = std::uint32_t;

  Ref add_literal(const Operand& value);
  Ref add_field(Op op, std::int64_t number = 0, std::string_view name = {});
  Ref add(Op op, Ref left, Ref right = 0, std::int64_t number = 0);
  /// It has to be true as well.
  void require(Ref condition) { conditions_.push_back(condition); }

  bool empty() const { return conditions_.empty(); }
  std::size_t terms() const { return terms_.size(); }
  std::size_t memory_bytes() const;

  /// Adds what it has cost to `steps`, about a nanosecond each. A message that would cost more than `most_steps` does
  /// not match.
  bool matches(const Message& message, std::int64_t now_ms, std::uint64_t& steps) const;
  static constexpr std::uint64_t most_steps = 2'000'000;

 private:
  struct Term {
    Op op;
    Operand::Is is = Operand::Is::unknown;
    Ref left = 0, right = 0;
    std::int64_t number = 0;
    double real = 0;
    std::string text = {};
  };
  class Evaluation;

  std::vector<Term> terms_;
  std::vector<Ref> conditions_;
};

using Op = Expression::Op;

}  // namespace braid::amqp10
