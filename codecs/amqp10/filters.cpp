// Braid, Apache-2.0.
#include "codecs/amqp10/filters.hpp"

#include <algorithm>

#include "codecs/amqp10/sql.hpp"
#include "codecs/amqp10/writer.hpp"

namespace braid::amqp10 {

namespace {

/// Of a filter set, and of the values or properties in one filter.
constexpr std::size_t kMostFilters = 16, kMostFilterValues = 64;

/// A text that begins with "&p:" is a prefix, with "&s:" a suffix; "&&" stands for "&". Null matches all.
void require_match(Expression& to, Expression::Ref field, const Value& reference) {
  if (reference.is_null()) return;
  Operand wanted = Operand::of(reference);
  const std::string_view text = reference.text();
  const Op op = text.starts_with("&p:") ? Op::starts_with : text.starts_with("&s:") ? Op::ends_with : Op::equal;
  wanted.text.remove_prefix(op != Op::equal ? 3 : text.starts_with("&&") ? 1 : 0);
  to.require(to.add(op, field, to.add_literal(wanted)));
}

std::string add_property_filter(Expression& to, const Value& map, bool of_application) {
  if (map.type() != Type::map) return "it is no map";
  std::size_t count = 0;
  for (Items items(map); !items.empty();) {
    const Value key = items.next(), reference = items.next();
    const auto known = std::find(property_names.begin(), property_names.end(), key.text());
    if (!key.is_text() || (!of_application && known == property_names.end())) return "a key names no property";
    if (++count > kMostFilterValues) return "it has more than 64 properties";
    require_match(to,
                  of_application ? to.add_field(Op::application_property, 0, key.text())
                                 : to.add_field(Op::property, known - property_names.begin()),
                  reference);
  }
  return {};
}

std::string add_stream_filter(Expression& to, const Value& values, bool with_unfiltered) {
  const auto field = to.add_field(Op::annotation, 0, "x-stream-filter-value");
  auto any = with_unfiltered ? to.add(Op::is_null, field) : to.add_literal({});
  Items items(values);
  for (std::size_t count = 0; count == 0 || !items.empty(); ++count) {
    const Value value = values.is_text() ? values : items.next();
    if (!value.is_text() || count == kMostFilterValues) return "it is a text, or a list of up to 64";
    any = to.add(Op::disjunction, any, to.add(Op::equal, field, to.add_literal(Operand::of(value))));
  }
  to.require(any);
  return {};
}

bool wants_unfiltered(const Value& set) {
  for (Items items(set); !items.empty();)
    if (const Value each = items.next(); each.descriptor() == Descriptor::stream_match_unfiltered)
      return each.described().as_bool();
  return false;
}

/// What is wrong with it; nothing for one that is not known.
std::optional<std::string> add_filter(Filters& to, const Value& filter, const Value& set) {
  const Value value = filter.described();
  switch (const Descriptor kind = filter.descriptor()) {
    case Descriptor::selector_filter:
    case Descriptor::sql_filter:
      if (!value.is_text()) return "it is no text";
      return parse_sql(value.text(), kind == Descriptor::sql_filter ? Dialect::amqp : Dialect::jms, to.condition);
    case Descriptor::properties_filter:
    case Descriptor::application_properties_filter:
      return add_property_filter(to.condition, value, kind == Descriptor::application_properties_filter);
    case Descriptor::stream_filter:
      return add_stream_filter(to.condition, value, wants_unfiltered(set));
    case Descriptor::stream_offset:
      to.stream_offset = value;
      return "";
    case Descriptor::stream_match_unfiltered:
      return "";
    default:
      return std::nullopt;
  }
}

}  // namespace

Result<Filters, Error> parse_filters(const Value& set) {
  Filters filters;
  ByteWriter in_force;
  Writer to(in_force);
  const auto map = to.open_map();
  std::size_t count = 0;
  for (Items items(set); !items.empty();) {
    const Value name = items.next(), filter = items.next();
    // JMS clients do not look whether it is in force.
    if (filter.descriptor() == Descriptor::no_local_filter)
      return Unexpected{Error{condition::not_implemented, "messages do not remember their connection: no no-local"}};
    const auto problem = count < kMostFilters ? add_filter(filters, filter, set) : "there are more than 16";
    if (!problem) continue;
    if (!problem->empty())
      return Unexpected{Error{condition::invalid_field, "filter '" + std::string(name.text()) + "': " + *problem}};
    to.encoded(name.encoded()).encoded(filter.encoded());
    ++count;
  }
  to.close(map);
  if (count > 0) filters.in_force = in_force.view();
  return filters;
}

}  // namespace braid::amqp10
