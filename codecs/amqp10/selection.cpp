// Braid, Apache-2.0.
#include "codecs/amqp10/selection.hpp"

#include <algorithm>

namespace braid::amqp10 {

namespace {

/// What a rules::Property's number means, beyond the fields of the section "properties".
enum Selected : std::int32_t {
  kApplicationProperty = 100,
  kAnnotation,
  kDurable,
  kPriority,
  kDeliveryCount,
  kJmsDeliveryCount,
  kJmsDeliveryMode,
  kJmsId = 200,  ///< plus a field of the properties, whose bytes are a text to JMS
};

constexpr std::int32_t selected_field(Property property) {
  return static_cast<std::int32_t>(property);
}
using NamedSelected = std::pair<std::string_view, std::int32_t>;
constexpr NamedSelected kJmsFields[] = {
    {"JMSDeliveryMode", kJmsDeliveryMode},
    {"JMSPriority", kPriority},
    {"JMSXDeliveryCount", kJmsDeliveryCount},
    {"JMSMessageID", kJmsId + selected_field(Property::message_id)},
    {"JMSCorrelationID", kJmsId + selected_field(Property::correlation_id)},
    {"JMSXUserID", kJmsId + selected_field(Property::user_id)},
    {"JMSType", selected_field(Property::subject)},
    {"JMSTimestamp", selected_field(Property::creation_time)},
    {"JMSExpiration", selected_field(Property::absolute_expiry_time)},
    {"JMSXGroupID", selected_field(Property::group_id)},
    {"JMSXGroupSeq", selected_field(Property::group_sequence)},
};
constexpr NamedSelected kHeaderFields[] = {
    {"durable", kDurable}, {"priority", kPriority}, {"delivery-count", kDeliveryCount}};

constexpr std::uint64_t kStepsOfProperty = 20 * property_names.size(), kStepsOfMapByte = 4;

}  // namespace

Result<rules::Property, std::string> selected_by(rules::Dialect dialect, std::string_view section,
                                                 std::string_view name) {
  if (dialect == rules::Dialect::jms)
    for (const auto& [known, number] : kJmsFields)
      if (known == name) return rules::Property{number};
  if (section.empty() || section.starts_with('a')) return rules::Property{kApplicationProperty, std::string(name)};
  if (section.starts_with('m')) return rules::Property{kAnnotation, std::string(name)};
  std::string field(name);
  std::replace(field.begin(), field.end(), '_', '-');
  if (section.starts_with('h')) {
    for (const auto& [known, number] : kHeaderFields)
      if (known == field) return rules::Property{number};
    return Unexpected{std::string("durable, priority or delivery_count")};
  }
  const auto found = std::find(property_names.begin(), property_names.end(), field);
  if (found == property_names.end()) return Unexpected{std::string("a field of the properties")};
  return rules::Property{static_cast<std::int32_t>(found - property_names.begin())};
}

rules::Value selected_value(const Value& value) {
  switch (value.type()) {
    case Type::boolean:
      return rules::Value::of_boolean(value.as_bool());
    case Type::unsigned_integer:
      if (value.as_integer() < 0) return rules::Value::of_real(static_cast<double>(value.as_unsigned()));
      [[fallthrough]];
    case Type::signed_integer:
    case Type::character:
    case Type::timestamp:
      return rules::Value::of_integer(value.as_integer());
    case Type::real:
      return rules::Value::of_real(value.as_real());
    case Type::string:
    case Type::symbol:
      return rules::Value::of_text(value.bytes());
    case Type::binary:
    case Type::uuid:
      return rules::Value::of_bytes(value.bytes());
    default:
      return {};
  }
}

rules::Value SelectedMessage::field(rules::Field field, rules::Evaluation&) const {
  return field == rules::Field::payload ? rules::Value::of_text(payload_) : rules::Value();
}

rules::Value SelectedMessage::property(const rules::Property& property, rules::Evaluation& evaluation) const {
  const Header& header = head_.header;
  switch (property.number) {
    case kApplicationProperty:
    case kAnnotation: {
      const Value& map = property.number == kAnnotation ? head_.annotations : head_.application_properties;
      evaluation.spend(map.bytes().size() * kStepsOfMapByte);
      return selected_value(map.find(property.name));
    }
    case kDurable:
      return rules::Value::of_boolean(header.durable);
    case kPriority:
      return rules::Value::of_integer(header.priority.value_or(Header::default_priority));
    case kDeliveryCount:
    case kJmsDeliveryCount:
      return rules::Value::of_integer(std::int64_t{header.delivery_count} +
                                      (property.number == kDeliveryCount ? 0 : 1));
    case kJmsDeliveryMode:
      return rules::Value::of_text(header.durable ? "PERSISTENT" : "NON_PERSISTENT");
    default:
      evaluation.spend(kStepsOfProperty);
      const rules::Value value = selected_value(head_.property(static_cast<Property>(property.number % kJmsId)));
      return property.number >= kJmsId && value.is(rules::Value::Kind::bytes) ? rules::Value::of_text(value.text())
                                                                              : value;
  }
}

}  // namespace braid::amqp10
