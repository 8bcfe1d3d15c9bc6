// Braid, Apache-2.0.
#include "rules/fields.hpp"

#include "rules/json_text.hpp"
#include "rules/operations.hpp"

namespace braid::rules {

namespace {

static_assert(field_count <= 32, "an Evaluation has a bit for each");
constexpr std::int32_t kFlags = field_count, kPublishProperties = kFlags + 1;

constexpr NamedField named_field(std::string_view name, Field field, bool is_in_all = true) {
  return {name, static_cast<std::int32_t>(field), is_in_all};
}

/// A field's own name comes before its others.
constexpr NamedField kNamedFields[] = {
    named_field("id", Field::id),
    named_field("event", Field::event),
    named_field("topic", Field::topic),
    named_field("key", Field::key),
    named_field("payload", Field::payload),
    named_field("headers", Field::headers),
    named_field("qos", Field::qos),
    named_field("retain", Field::retain, false),
    {"flags", kFlags, true},
    named_field("properties", Field::properties, false),
    {"pub_props", kPublishProperties, true},
    named_field("clientid", Field::clientid),
    named_field("username", Field::username),
    named_field("peerhost", Field::peerhost),
    named_field("protocol", Field::protocol),
    named_field("exchange", Field::exchange),
    named_field("queue", Field::queue),
    named_field("partition", Field::partition),
    named_field("offset", Field::offset),
    named_field("timestamp", Field::timestamp),
    named_field("node", Field::node),
    named_field("value", Field::payload, false),
    named_field("user_properties", Field::headers, false),
    named_field("publish_received_at", Field::timestamp, false),
    named_field("connected_at", Field::connected_at, false),
    named_field("peername", Field::peername, false),
    named_field("sockname", Field::sockname),
    named_field("reason", Field::reason),
    named_field("keepalive", Field::keepalive),
    named_field("proto_name", Field::proto_name),
    named_field("proto_ver", Field::proto_ver),
    named_field("clean_start", Field::clean_start),
    named_field("expiry_interval", Field::expiry_interval),
    named_field("disconnected_at", Field::timestamp, false),
};

}  // namespace

std::span<const NamedField> named_fields() {
  return kNamedFields;
}

Value field_by_number(std::int32_t number, Evaluation& evaluation) {
  if (number == static_cast<std::int32_t>(Field::connected_at) && evaluation.field(Field::connected_at).is_missing())
    return evaluation.field(Field::timestamp);
  if (number < kFlags) return evaluation.field(static_cast<Field>(number));
  const Value part = evaluation.field(number == kFlags ? Field::retain : Field::headers);
  const Value rest = number == kFlags ? Value() : evaluation.field(Field::properties);
  const Value name = Value::of_text(number == kFlags ? "retain" : "User-Property");
  return part.is_missing() ? rest : with_member(rest, {&name, 1}, part, evaluation);
}

Value all_fields(Evaluation& evaluation) {
  Member members[std::size(kNamedFields)];
  std::size_t count = 0;
  for (const NamedField& each : kNamedFields)
    if (const Value value = each.is_in_all ? field_by_number(each.number, evaluation) : Value(); !value.is_missing())
      members[count++] = {each.name, value};
  return new_map_of({members, count}, evaluation);
}

Value WrittenMessage::field(Field field, Evaluation& evaluation) const {
  for (const NamedField& each : kNamedFields) {
    const Json* const written = each.number == static_cast<std::int32_t>(field) ? fields_.find(each.name) : nullptr;
    if (!written) continue;
    if (const auto* text = written->get<std::string>()) return Value::of_text(*text);
    const Value value = evaluation.from_json(*written);
    return field == Field::payload ? TextBuilder(evaluation).add_plain(value).value() : value;
  }
  return {};
}

}  // namespace braid::rules
