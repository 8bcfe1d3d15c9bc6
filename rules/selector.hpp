// Braid, Apache-2.0.
//
// The dialects of AMQP 1.0: message selectors (Jakarta Messaging 3.1, 3.8.1.1) and `amqp:sql-filter` (AMQP Filter
// Expressions 1.0, section 6). They are strict where rules are lenient: what is missing, or of a kind that does not
// fit, is unknown, and only a condition that is true lets a message through. Their names are properties, asked of
// Message::property.
#pragma once

#include "rules/evaluation.hpp"

namespace braid::rules {

struct Program;

enum class Dialect : std::uint8_t { rules, jms, amqp, rocketmq };

/// RocketMQ's properties are all texts. In its dialect, the parser sets a Property's number to what the text is
/// compared with, and the Message converts it.
enum class ComparedWith : std::int32_t { text, number, boolean };

/// What a name stands for, or what was expected in its place: "a field of the properties". `section` is what stands
/// before the dot of `header.priority`, `p.subject` or `m.[x-opt]`; only the dialect `amqp` has any.
using Naming = Result<Property, std::string> (*)(Dialect dialect, std::string_view section, std::string_view name);

/// Conditions that all have to be true. Values that it is given are copied.
class Selector {
 public:
  enum class Match : std::uint8_t { equal, starts_with, ends_with };
  static constexpr std::size_t max_sql_bytes = 4096;

  /// To JMS an empty text is no condition.
  std::optional<Problem> require_sql(std::string_view source, Dialect dialect, Naming naming);
  void require(const Property& property, Match match, Value wanted);
  void require_one_of(const Property& property, std::span<const Value> wanted, bool or_missing);

  bool empty() const;
  std::size_t memory_bytes() const;

  /// Adds what it has cost to `steps`. A message that would cost more than the usual Budget does not match.
  bool matches(const Message& message, std::int64_t now_ms, std::uint64_t& steps) const;

 private:
  Program& program();
  std::shared_ptr<Program> program_;  ///< of all copies: make those when it is whole
};

}  // namespace braid::rules
