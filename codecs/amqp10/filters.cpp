// Braid, Apache-2.0.
#include "codecs/amqp10/filters.hpp"

#include <utility>
#include <vector>

#include "codecs/amqp10/writer.hpp"

namespace braid::amqp10 {

namespace {

/// Of a filter set, and of the values or properties in one filter.
constexpr std::size_t kMostFilters = 16, kMostFilterValues = 64;

/// A text that begins with "&p:" is a prefix, with "&s:" a suffix; "&&" stands for "&". Null matches all.
void require_match(rules::Selector& to, const rules::Property& field, const Value& reference) {
  using Match = rules::Selector::Match;
  if (reference.is_null()) return;
  const std::string_view text = reference.text();
  const Match match = text.starts_with("&p:")   ? Match::starts_with
                      : text.starts_with("&s:") ? Match::ends_with
                                                : Match::equal;
  const std::size_t sign = match != Match::equal ? 3 : text.starts_with("&&") ? 1 : 0;
  to.require(field, match, sign == 0 ? selected_value(reference) : rules::Value::of_text(text.substr(sign)));
}

std::string add_property_filter(rules::Selector& to, const Value& map, bool of_application) {
  if (map.type() != Type::map) return "it is not a map";
  std::size_t count = 0;
  for (Items items(map); !items.empty();) {
    const Value key = items.next(), reference = items.next();
    const auto field =
        selected_by(rules::Dialect::amqp, of_application ? "application_properties" : "properties", key.text());
    if (!key.is_text() || !field) return "a key names no property";
    if (++count > kMostFilterValues) return "it has more than 64 properties";
    require_match(to, *field, reference);
  }
  return {};
}

std::string add_stream_filter(rules::Selector& to, const Value& values, bool with_unfiltered) {
  std::vector<rules::Value> wanted;
  for (Items items(values); wanted.empty() || !items.empty();) {
    const Value value = values.is_text() ? values : items.next();
    if (!value.is_text() || wanted.size() == kMostFilterValues)
      return "it must be a string, or a list of up to 64 strings";
    wanted.push_back(selected_value(value));
  }
  // To RabbitMQ, an empty filter value is none.
  if (with_unfiltered) wanted.push_back(rules::Value::of_text(""));
  to.require_one_of(*selected_by(rules::Dialect::amqp, "message_annotations", "x-stream-filter-value"), wanted,
                    with_unfiltered);
  return {};
}

std::string add_sql_filter(rules::Selector& to, const Value& sql, rules::Dialect dialect) {
  if (!sql.is_text()) return "it is not a string";
  const auto problem = to.require_sql(sql.text(), dialect, selected_by);
  return problem ? rules::describe(*problem, sql.text()) : "";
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
      return add_sql_filter(to.condition, value,
                            kind == Descriptor::sql_filter ? rules::Dialect::amqp : rules::Dialect::jms);
    case Descriptor::properties_filter:
    case Descriptor::application_properties_filter:
      return add_property_filter(to.condition, value, kind == Descriptor::application_properties_filter);
    case Descriptor::stream_filter:
      return add_stream_filter(to.condition, value, wants_unfiltered(set));
    case Descriptor::stream_offset:
      to.stream_offset = value;
      return "";
    case Descriptor::no_local_filter:
      if (!std::exchange(to.no_local, true)) ++to.number;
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
    const auto problem = count < kMostFilters ? add_filter(filters, filter, set) : "there are more than 16";
    if (!problem) continue;
    if (!problem->empty())
      return Unexpected{Error{condition::invalid_field, "filter '" + std::string(name.text()) + "': " + *problem}};
    to.encoded(name.encoded()).encoded(filter.encoded());
    const Value said = filter.described();
    if (const auto text = said.is_text() ? said.text() : said.encoded(); !text.empty())
      filters.number += std::hash<std::string_view>{}(text);
    ++count;
  }
  to.close(map);
  if (count > 0) filters.in_force = in_force.view();
  return filters;
}

}  // namespace braid::amqp10
