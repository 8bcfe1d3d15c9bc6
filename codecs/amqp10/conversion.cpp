// Braid, Apache-2.0.
#include "codecs/amqp10/conversion.hpp"

#include <charconv>
#include <set>

#include "codecs/amqp10/address.hpp"
#include "codecs/amqp10/deaths.hpp"
#include "model/utf8.hpp"

namespace braid::amqp10 {

namespace {

using amqp::FieldType;
using amqp::FieldValue;
using amqp::PropertyFlag;

/// RabbitMQ's word, in the property `type`, for a payload that is encoded sections.
constexpr std::string_view kEncodedBody = "amqp-1.0";
/// Where RabbitMQ puts the property `type`, for which 1.0 has no field.
constexpr std::string_view kTypeAnnotation = "x-basic-type";
constexpr std::string_view kCountAnnotation = "x-delivery-count";

std::string uuid_text(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text = "urn:uuid:";
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<std::uint8_t>(bytes[i]);
    if (i == 4 || i == 6 || i == 8 || i == 10) text += '-';
    text += {digits[byte >> 4], digits[byte & 15]};
  }
  return text;
}

// -- to AMQP 0-9-1 ----------------------------------------------------------------------------------------------------

/// In the same width.
FieldValue number_field(const Value& value) {
  const auto type = [&] {
    switch (value.code()) {
      case 0x50:
        return FieldType::uint8;
      case 0x51:
        return FieldType::int8;
      case 0x60:
        return FieldType::uint16;
      case 0x61:
        return FieldType::int16;
      case 0x43:
      case 0x52:
      case 0x70:
      case 0x73:
        return FieldType::uint32;
      case 0x54:
      case 0x71:
        return FieldType::int32;
      case 0x72:
        return FieldType::float32;
      case 0x82:
        return FieldType::float64;
      default:
        return FieldType::int64;
    }
  }();
  std::uint8_t bytes[9];
  store_big(bytes + 1, value.as_integer());
  const std::size_t at = 8 - *amqp::fixed_bytes(type);
  bytes[at] = static_cast<std::uint8_t>(type);
  ByteReader reader(Bytes({}, bytes + at, sizeof bytes - at));
  return FieldValue::read(reader);
}

/// Within an array the name is not written.
void put_value(amqp::TableWriter& to, std::string_view name, const Value& value) {
  switch (value.type()) {
    case Type::null:
      to.put(name, FieldValue());
      break;
    case Type::boolean:
      to.put(name, value.as_bool());
      break;
    case Type::unsigned_integer:
    case Type::signed_integer:
    case Type::character:
    case Type::real:
      to.put(name, number_field(value));
      break;
    case Type::timestamp:
      to.put(name,
             FieldValue::timestamp(static_cast<std::uint64_t>(std::max<std::int64_t>(value.as_integer(), 0) / 1000)));
      break;
    case Type::uuid:
      to.put(name, std::string_view(uuid_text(value.bytes())));
      break;
    case Type::binary:
      to.put(name, FieldValue::binary(value.bytes()));
      break;
    case Type::string:
    case Type::symbol:
      to.put(name, value.text());
      break;
    case Type::list:
    case Type::array:
      to.open_array(name);
      for (Items items(value); !items.empty();) put_value(to, {}, items.next());
      to.close();
      break;
    case Type::map:
      put_entries(to.open_table(name), value);
      to.close();
      break;
    case Type::described:
      put_value(to, name, value.described());
      break;
    case Type::decimal:
    case Type::invalid:
      break;
  }
}

bool is_field_name(const Value& key) {
  return key.is_text() && key.text().size() <= amqp::max_short_string_bytes;
}

// -- from AMQP 0-9-1 --------------------------------------------------------------------------------------------------

/// A table may have a name twice, a map may not.
std::vector<amqp::Field> first_of_each_name(const amqp::Table& table) {
  std::vector<amqp::Field> fields;
  std::set<std::string_view> names;
  for (const amqp::Field& field : table)
    if (names.insert(field.name).second) fields.push_back(field);
  return fields;
}

void write_field(Writer& to, const FieldValue& value) {
  const auto bits = static_cast<std::uint64_t>(value.as_integer());
  switch (value.type()) {
    case FieldType::boolean:
      to.boolean(value.as_bool());
      break;
    case FieldType::int8:
      to.fixed(0x51, bits, 1);
      break;
    case FieldType::uint8:
      to.fixed(0x50, bits, 1);
      break;
    case FieldType::int16:
      to.fixed(0x61, bits, 2);
      break;
    case FieldType::uint16:
      to.fixed(0x60, bits, 2);
      break;
    case FieldType::int32:
      to.fixed(0x71, bits, 4);
      break;
    case FieldType::uint32:
      to.fixed(0x70, bits, 4);
      break;
    case FieldType::int64:
    case FieldType::also_int64:
      to.integer(value.as_integer());
      break;
    case FieldType::float32:
      to.fixed(0x72, std::bit_cast<std::uint32_t>(static_cast<float>(value.as_real())), 4);
      break;
    case FieldType::float64:
      to.fixed(0x82, bits, 8);
      break;
    case FieldType::decimal: {
      double number = static_cast<std::int32_t>(value.decimal_digits()), unit = 1;
      for (int i = 0; i < value.decimal_scale(); ++i) unit *= 10;
      to.fixed(0x82, std::bit_cast<std::uint64_t>(number / unit), 8);
      break;
    }
    case FieldType::timestamp:
      to.timestamp(static_cast<std::int64_t>(bits * 1000));
      break;
    case FieldType::text:
      to.text_or_binary(value.as_text());
      break;
    case FieldType::binary:
      to.binary(value.as_text());
      break;
    case FieldType::none:
      to.null();
      break;
    case FieldType::table:
      write_table(to, value.as_table());
      break;
    case FieldType::array: {
      const auto list = to.open_list();
      for (const amqp::Field& each : value.as_array()) write_field(to, each.value);
      to.close(list);
    }
  }
}

void write_header(Writer& to, const Header& header) {
  const auto list = to.open_list(Descriptor::header);
  to.boolean(header.durable);
  header.priority ? to.ubyte(static_cast<std::uint8_t>(*header.priority)) : to.null();
  to.uint(header.ttl_ms).boolean(header.first_acquirer).uint(header.delivery_count).close(list);
}

Header header_of(const amqp::BasicProperties& properties) {
  Header header;
  header.durable = properties.persistent();
  if (properties.has(PropertyFlag::priority)) header.priority = properties.priority;
  const std::string_view text = properties.expiration;
  if (std::uint32_t ms; std::from_chars(text.data(), text.data() + text.size(), ms).ec == std::errc())
    header.ttl_ms = ms;
  return header;
}

/// Of a message that has an envelope, the fields are looked at for its deaths only.
void write_annotations(Writer& to, const Outgoing& message, const Envelope* envelope,
                       const std::vector<amqp::Field>& fields, std::string_view type) {
  const auto map = to.descriptor(Descriptor::message_annotations).open_map();
  const bool has_count = message.annotates_count && message.delivery_count > 0;
  const auto is_replaced = [has_count](std::string_view name) {
    return is_said_by_broker(name) || (has_count && name == kCountAnnotation);
  };
  for (Items items(envelope ? envelope->head.annotations : Value()); !items.empty();) {
    const Value key = items.next(), value = items.next();
    if (!is_replaced(key.text()) && !(message.was_dead_lettered && tells_of_death(key.text())))
      to.encoded(key.encoded()).encoded(value.encoded());
  }
  const bool says_type = !envelope && !type.empty();
  if (says_type) to.symbol(kTypeAnnotation).text_or_binary(type);
  for (const amqp::Field& field : fields) {
    if (says_type && field.name == kTypeAnnotation) continue;
    if (message.was_dead_lettered && field.name == deaths_annotation) continue;
    if (message.was_dead_lettered && field.name == "x-death" && field.value.type() == FieldType::array)
      write_deaths(to.symbol(deaths_annotation), field.value.as_array(), message.arrived_ms);
    if (envelope ? tells_of_death(field.name)
                 : field.name.starts_with("x-") && !is_replaced(field.name) && is_utf8(field.name))
      write_field(to.symbol(field.name), field.value);
  }
  to.symbol("x-exchange").text_or_binary(message.exchange).symbol("x-routing-key").text_or_binary(message.routing_key);
  if (has_count) to.symbol(kCountAnnotation).integer(message.delivery_count);
  if (message.stream_offset) to.symbol("x-stream-offset").integer(*message.stream_offset);
  to.close(map);
}

/// A client of 0-9-1 may call anything encoded sections. Only one is looked for, so that this costs no walk.
bool is_body_section(std::string_view payload) {
  const Value section = Value::take(payload);
  return payload.empty() &&
         (section.descriptor() == Descriptor::value ||
          (section.descriptor() == Descriptor::sequence && section.described().type() == Type::list));
}

void write_id(Writer& to, const amqp::BasicProperties& from, PropertyFlag flag, std::string_view id,
              std::string_view header) {
  const auto longer = from.has(flag) ? std::nullopt : from.headers.find(header);
  if (longer && longer->is_bytes()) return write_field(to, *longer);
  from.has(flag) ? to.text_or_binary(id) : to.null();
}

void write_bare_head(Writer& to, const amqp::BasicProperties& from, const std::vector<amqp::Field>& fields) {
  const auto is_text = [](std::string_view text) { return !text.empty() && is_utf8(text); };
  const auto list = to.open_list(Descriptor::properties);
  write_id(to, from, PropertyFlag::message_id, from.message_id, "x-message-id");
  from.has(PropertyFlag::user_id) ? to.binary(from.user_id) : to.null();
  to.null(2);
  if (!is_text(from.reply_to))
    to.null();
  else if (from.reply_to.find('/') != std::string_view::npos)  // an address already, or a name of MQTT
    to.string(from.reply_to);
  else
    to.string(address_of({{}, std::string(from.reply_to)}));
  write_id(to, from, PropertyFlag::correlation_id, from.correlation_id, "x-correlation-id");
  for (const std::string_view text : {from.content_type, from.content_encoding})
    is_text(text) ? to.symbol(text) : to.null();
  to.null();
  from.has(PropertyFlag::timestamp) ? to.timestamp(static_cast<std::int64_t>(from.timestamp * 1000)) : to.null();
  is_text(from.app_id) ? to.string(from.app_id) : to.null();
  to.close(list);
  if (from.headers.empty()) return;
  const auto map = to.descriptor(Descriptor::application_properties).open_map();
  for (const amqp::Field& field : fields) {
    const bool is_simple = field.value.type() != FieldType::table && field.value.type() != FieldType::array;
    if (is_simple && !field.name.starts_with("x-") && is_utf8(field.name))
      write_field(to.string(field.name), field.value);
  }
  to.close(map);
}

}  // namespace

bool is_said_by_broker(std::string_view annotation) {
  return annotation == "x-exchange" || annotation == "x-routing-key" || annotation == "x-stream-offset";
}

bool tells_of_death(std::string_view name) {
  return name == "x-death" || name.starts_with("x-first-death-") || name.starts_with("x-last-death-") ||
         name == deaths_annotation;
}

void put_entries(amqp::TableWriter& to, const Value& map) {
  for (Items items(map); !items.empty();)
    if (const Value key = items.next(), value = items.next(); is_field_name(key)) put_value(to, key.text(), value);
}

void write_table(Writer& to, const amqp::Table& table) {
  const auto map = to.open_map();
  for (const amqp::Field& field : first_of_each_name(table)) write_field(to.text_or_binary(field.name), field.value);
  to.close(map);
}

void PropertiesOfMessage::convert(const Message& message) {
  properties_ = {};
  headers_.reset();
  properties_.delivery_mode = message.header.durable ? amqp::persistent_delivery : amqp::transient_delivery;
  properties_.set(PropertyFlag::delivery_mode);
  if (message.header.priority) {
    properties_.priority = static_cast<std::uint8_t>(*message.header.priority);
    properties_.set(PropertyFlag::priority);
  }
  if (message.header.ttl_ms)
    set_text(expiration_ = std::to_string(*message.header.ttl_ms), properties_.expiration, PropertyFlag::expiration);
  if (!message.has_plain_payload()) set_text(kEncodedBody, properties_.type, PropertyFlag::type);
  if (!message.properties.is_null()) convert_fields(message.properties);
  convert_headers(message);
  encoded_.truncate(0);
  encode_properties(encoded_, properties_);
}

void PropertiesOfMessage::convert_fields(const Value& list) {
  Items fields(list);
  set_id(fields.next(), message_id_, properties_.message_id, PropertyFlag::message_id, "x-message-id");
  if (const Value user = fields.next(); user.type() == Type::binary)
    set_text(user.bytes(), properties_.user_id, PropertyFlag::user_id);
  fields.next();  // to
  fields.next();  // subject
  const std::string_view reply_to = fields.next().text();
  const auto node = parse_address(reply_to, false);
  set_text(node && node->is_queue() ? reply_to_ = node->key : reply_to, properties_.reply_to, PropertyFlag::reply_to);
  set_id(fields.next(), correlation_id_, properties_.correlation_id, PropertyFlag::correlation_id, "x-correlation-id");
  set_text(fields.next().text(), properties_.content_type, PropertyFlag::content_type);
  set_text(fields.next().text(), properties_.content_encoding, PropertyFlag::content_encoding);
  fields.next();  // absolute-expiry-time
  if (const Value created = fields.next(); created.type() == Type::timestamp && created.as_integer() > 0) {
    properties_.timestamp = created.as_unsigned() / 1000;
    properties_.set(PropertyFlag::timestamp);
  }
  set_text(fields.next().text(), properties_.app_id, PropertyFlag::app_id);
}

void PropertiesOfMessage::convert_headers(const Message& message) {
  for (Items items(message.application_properties); !items.empty();) {
    const Value key = items.next(), value = items.next();
    // These two would be more routing keys.
    if (is_field_name(key) && key.text() != "CC" && key.text() != "BCC") put_value(headers(), key.text(), value);
  }
  for (Items items(message.annotations); !items.empty();) {
    const Value key = items.next(), value = items.next();
    if (key.text() == kTypeAnnotation && !properties_.has(PropertyFlag::type)) {
      set_text(value.text(), properties_.type, PropertyFlag::type);
      if (properties_.has(PropertyFlag::type)) continue;
    }
    if (is_field_name(key) && key.text().starts_with("x-"))
      put_value(headers(), key.text() == "x-cc" ? "CC" : key.text(), value);
  }
  if (!headers_ || headers_->table().encoded().size() > max_header_bytes) return;
  properties_.headers = headers_->table();
  properties_.set(PropertyFlag::headers);
}

void PropertiesOfMessage::set_id(const Value& id, std::string& text, std::string_view& field, PropertyFlag flag,
                                 std::string_view header) {
  if (id.type() == Type::unsigned_integer) return set_text(text = std::to_string(id.as_unsigned()), field, flag);
  if (id.type() == Type::uuid) return set_text(text = uuid_text(id.bytes()), field, flag);
  if (!id.is_text() && id.type() != Type::binary) return;
  if (id.bytes().size() <= amqp::max_short_string_bytes) return set_text(id.bytes(), field, flag);
  put_value(headers(), header, id);
}

void PropertiesOfMessage::set_text(std::string_view text, std::string_view& field, PropertyFlag flag) {
  if (text.empty() || text.size() > amqp::max_short_string_bytes) return;
  field = text;
  properties_.set(flag);
}

amqp::TableWriter& PropertiesOfMessage::headers() {
  return headers_ ? *headers_ : headers_.emplace();
}

Written write_before_payload(ByteWriter& out, const Outgoing& message) {
  Envelope envelope;
  const bool has_envelope =
      !message.envelope.empty() && decode_envelope(message.envelope, message.payload.size(), envelope);
  amqp::BasicProperties properties;
  if ((!has_envelope || message.was_dead_lettered) &&
      decode_properties(message.properties, amqp::stored_limits, properties))
    properties = {};
  Header header = has_envelope ? envelope.head.header : header_of(properties);
  if (message.was_dead_lettered) header.ttl_ms.reset();
  header.first_acquirer = message.first_acquirer && !message.was_dead_lettered;
  header.delivery_count = message.delivery_count;
  const std::size_t begin = out.size();
  const std::vector<amqp::Field> fields = first_of_each_name(properties.headers);
  const bool is_section = properties.type == kEncodedBody && is_body_section(message.payload);
  Writer to(out);
  write_header(to, header);
  write_annotations(to, message, has_envelope ? &envelope : nullptr, fields,
                    is_section ? std::string_view() : properties.type);
  has_envelope ? out.raw(envelope.head.bare_head) : write_bare_head(to, properties, fields);
  const std::size_t head_bytes = out.size() - begin;
  if (has_envelope) {
    out.raw(envelope.before_payload);
    return {head_bytes, envelope.footer};
  }
  if (!is_section) to.descriptor(Descriptor::data).binary_head(message.payload.size());
  return {head_bytes};
}

}  // namespace braid::amqp10
