// Braid, Apache-2.0.
#include "rules/program.hpp"

#include <algorithm>

#include "rules/operations.hpp"

namespace braid::rules {

Ref Program::add(Op op, std::span<const Ref> of, Place place) {
  Term term{.op = op,
            .first = static_cast<std::uint32_t>(operands.size()),
            .count = static_cast<std::uint32_t>(of.size()),
            .place = place};
  for (const Ref each : of) {
    term.depth = std::max(term.depth, static_cast<std::uint16_t>(terms[each].depth + 1));
    operands.push_back(each);
  }
  terms.push_back(term);
  return static_cast<Ref>(terms.size() - 1);
}

Ref Program::add_literal(Value value, Place place) {
  if (!value.digits().empty())
    value = Value::of_written(numbers.emplace_front(WrittenNumber{keep(value.digits()).text(), value.real()}));
  if (value.is(Kind::text)) value = keep(value.text());
  if (value.is(Kind::bytes)) value = Value::of_bytes(keep(value.text()).text());
  const Ref ref = add(Op::literal, {}, place);
  terms[ref].value = value;
  return ref;
}

Ref Program::add_property(Property property, Place place) {
  const Ref ref = add(Op::property, {}, place);
  terms[ref].number = static_cast<std::int32_t>(properties.size());
  properties.push_back(std::move(property));
  return ref;
}

Value Program::keep(std::string_view text) {
  return Value::of_text(texts.emplace_front(text));
}

std::size_t Program::memory_bytes() const {
  std::size_t bytes = sizeof(Program) + terms.capacity() * sizeof(Term) + operands.capacity() * sizeof(Ref);
  bytes += regexes.size() * regex_memory_bytes;
  for (const std::string& each : texts) bytes += 2 * sizeof(each) + each.size();
  for (const Property& each : properties) bytes += 2 * sizeof(each) + each.name.size();
  return bytes;
}

}  // namespace braid::rules
