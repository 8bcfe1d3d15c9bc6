// Braid, Apache-2.0.
//
// What every text of the language is compiled to: terms in one array, each naming its operands by their places in it.
#pragma once

#include <forward_list>

#include "rules/evaluation.hpp"

namespace re2 {
class RE2;
}

namespace braid::rules {

struct Function;

/// What RE2 may keep for one.
inline constexpr std::size_t regex_memory_bytes = 128 << 10;

/// Names a term.
using Ref = std::uint32_t;

enum class Op : std::uint8_t {
  // Without operands.
  literal,
  field,       ///< `number` is of a NamedField
  document,    ///< the payload, read
  all_fields,  ///< `*`
  property,    ///< `number` is a place in `properties`
  item,        ///< of FOREACH
  selected,    ///< the row that a pattern is given
  now,
  // Of one.
  column,  ///< `number` is its place in `columns`: it is evaluated once
  member,  ///< its name is `value`
  negation,
  is_null,
  // Of any number, which are evaluated when they are needed.
  all,
  any,
  choice,  ///< condition, result, ..., and what it is else
  one_of,  ///< the first among the others
  list,
  call,
  slice,  ///< list, first, last
  // Of two.
  element,
  range,
  equal,
  unequal,
  less,
  less_or_equal,
  plus,
  minus,
  times,
  divided,
  quotient,
  remainder,
  starts_with,
  ends_with,
  contains,
  like,  ///< `number` is its escape character, or -1
  matches_filter,
};

struct Term {
  Op op;
  std::uint16_t depth = 1;
  std::int32_t number = 0;
  std::uint32_t first = 0, count = 0;  ///< in `operands`
  Place place = {};
  Value value = {};
  const Function* function = nullptr;
  const re2::RE2* regex = nullptr;  ///< of a call whose regular expression is a literal
};

/// What stands behind SELECT, FOREACH or DO, between two commas.
struct Column {
  Ref term;
  std::vector<Value> path;  ///< texts: where it goes in the row; empty for `*`
  bool is_alias;            ///< later terms can name it
};

struct Program {
  Program() = default;
  Program(const Program&) = delete;

  Ref add(Op op, std::span<const Ref> of, Place place = {});
  Ref add(Op op, std::initializer_list<Ref> of = {}, Place place = {}) { return add(op, std::span(of), place); }
  /// A scalar, which is copied.
  Ref add_literal(Value value, Place place = {});
  Ref add_property(Property property, Place place = {});
  Value keep(std::string_view text);

  std::span<const Ref> operands_of(const Term& term) const {
    return std::span(operands).subspan(term.first, term.count);
  }
  std::size_t memory_bytes() const;

  bool is_strict = false;  ///< as selectors are
  std::vector<Term> terms;
  std::vector<Ref> operands;
  /// An expression's one term, a pattern's placeholders, a selector's conditions.
  std::vector<Ref> roots;
  std::vector<std::string> literals;  ///< of a pattern
  std::vector<Column> columns;
  std::vector<Property> properties;
  std::forward_list<std::string> texts;
  std::forward_list<WrittenNumber> numbers;
  std::vector<std::shared_ptr<const re2::RE2>> regexes;
  std::uint64_t regex_steps = 0;  ///< what compiling them has cost
};

}  // namespace braid::rules
