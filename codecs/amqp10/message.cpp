// Braid, Apache-2.0.
#include "codecs/amqp10/message.hpp"

namespace braid::amqp10 {

namespace {

/// More are no message that anybody means, and take too long to walk.
constexpr std::size_t kMostSections = 16384;

bool is_body(Descriptor kind) {
  return kind >= Descriptor::data && kind <= Descriptor::value;
}

bool may_follow(Descriptor before, Descriptor kind) {
  if (kind < Descriptor::header || kind > Descriptor::footer) return false;
  if (is_body(before) && is_body(kind)) return kind == before && kind != Descriptor::value;
  return before == Descriptor::none || kind > before;
}

bool has_its_type(Descriptor kind, const Value& content) {
  if (kind == Descriptor::value) return true;
  if (kind == Descriptor::data) return content.type() == Type::binary;
  const bool is_list = kind == Descriptor::header || kind == Descriptor::properties || kind == Descriptor::sequence;
  return content.is_null() || content.type() == (is_list ? Type::list : Type::map);
}

/// `section` follows `part` where that is not empty.
void extend(std::string_view& part, std::string_view section) {
  part = part.empty() ? section : std::string_view(part.data(), part.size() + section.size());
}

bool decode_header(const Value& list, Header& into) {
  Fields fields(list);
  into.durable = fields.flag();
  into.priority = fields.optional_number();
  into.ttl_ms = fields.optional_number();
  into.first_acquirer = fields.flag();
  into.delivery_count = fields.number(0);
  return !fields.failed() && into.priority.value_or(0) <= UINT8_MAX;
}

bool take_section(Descriptor kind, std::string_view section, const Value& content, Message& into) {
  switch (kind) {
    case Descriptor::header:
      into.header_section = section;
      return decode_header(content, into.header);
    case Descriptor::message_annotations:
      into.annotations_section = section;
      into.annotations = content;
      break;
    case Descriptor::properties:
    case Descriptor::application_properties:
      extend(into.bare_head, section);
      (kind == Descriptor::properties ? into.properties : into.application_properties) = content;
      break;
    case Descriptor::footer:
      into.footer = section;
      break;
    case Descriptor::delivery_annotations:
      return true;
    default:
      const bool is_plain = into.body.empty() && (content.type() == Type::binary || content.type() == Type::string);
      extend(into.body, section);
      into.payload = is_plain ? content.bytes() : into.body;
      return true;
  }
  return content.is_well_formed();
}

/// Descriptor, code and size of a binary or a string.
bool announces(std::string_view before_payload, std::size_t payload_bytes) {
  if (before_payload.empty()) return true;
  if (before_payload.front() != 0) return false;
  before_payload.remove_prefix(1);
  Value::take(before_payload);
  ByteReader reader(Bytes::literal(before_payload));
  const std::uint8_t code = reader.u8();
  const std::size_t size = code < 0xb0 ? reader.u8() : reader.u32();
  return (code & 0xee) == 0xa0 && size == payload_bytes && !reader.failed() && reader.remaining() == 0;
}

}  // namespace

Value Message::property(Property which) const {
  Items items(properties);
  for (auto before = static_cast<int>(which); before > 0; --before) items.next();
  return items.next();
}

Value Message::body_value() const {
  const Value section = Value::of(body);
  return section.descriptor() == Descriptor::value ? section.described() : Value();
}

static std::optional<Error> decode_sections(std::string_view encoded, std::size_t most_bytes, Message& into) {
  into = {};
  Descriptor before = Descriptor::none;
  for (std::size_t sections = 0, envelope_bytes = 0; !encoded.empty();) {
    const Value section = Value::take(encoded), content = section.described();
    const Descriptor kind = section.descriptor();
    if (!may_follow(before, kind)) return Error{condition::decode_error, "a message's sections are not in their order"};
    if (!is_body(kind)) envelope_bytes += section.encoded().size();
    if (envelope_bytes > most_bytes || ++sections > kMostSections)
      return Error{condition::resource_limit_exceeded, "more than 64 KiB beside the body, or too many sections"};
    if (!has_its_type(kind, content) || !take_section(kind, section.encoded(), content, into))
      return Error{condition::decode_error, "a section of the message is malformed"};
    before = kind;
  }
  return {};
}

std::optional<Error> decode_message(std::string_view encoded, Message& into) {
  return decode_sections(encoded, max_envelope_bytes, into);
}

std::optional<Error> decode_request(std::string_view encoded, Message& into) {
  std::string_view rest = encoded;
  const Value first = Value::take(rest);
  if (first.descriptor() != Descriptor::value || rest.empty()) return decode_message(encoded, into);
  if (auto error = decode_message(rest, into)) return error;
  if (into.body.empty()) into.body = into.payload = first.encoded();
  return {};
}

std::optional<Error> decode_own_head(std::string_view encoded, Message& into) {
  return decode_sections(encoded, encoded.size(), into);
}

void encode_envelope(ByteWriter& out, const Message& message) {
  out.varint(message.header_section.size() + message.annotations_section.size() + message.bare_head.size());
  out.raw(message.header_section);
  out.raw(message.annotations_section);
  out.raw(message.bare_head);
  out.sized(message.body.substr(0, message.body.size() - message.payload.size()));
  out.raw(message.footer);
}

bool decode_envelope(std::string_view encoded, std::size_t payload_bytes, Envelope& into) {
  ByteReader reader(Bytes::literal(encoded));
  const std::string_view head = reader.take_sized();
  into.before_payload = reader.take_sized();
  into.footer = reader.take_view(reader.remaining());
  return !reader.failed() && announces(into.before_payload, payload_bytes) && !decode_message(head, into.head);
}

}  // namespace braid::amqp10
