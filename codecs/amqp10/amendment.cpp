// Braid, Apache-2.0.
#include "codecs/amqp10/amendment.hpp"

#include <map>

#include "codecs/amqp10/conversion.hpp"

namespace braid::amqp10 {

namespace {

using Amended = std::map<std::string_view, std::string_view>;

Amended entries_of(const Bytes& amendment) {
  Amended entries;
  for (ByteReader in(amendment); in.remaining() > 0 && !in.failed();) {
    const std::string_view name = in.take_sized();
    entries[name] = in.take_sized();
  }
  return entries;
}

void write_merged(Writer& to, const Value& before, const Amended& entries) {
  const auto map = to.open_map();
  for (Items items(before); !items.empty();)
    if (const Value key = items.next(), value = items.next(); !entries.contains(key.text()))
      to.encoded(key.encoded()).encoded(value.encoded());
  for (const auto& [name, value] : entries) to.symbol(name).encoded(value);
  to.close(map);
}

}  // namespace

Bytes amendment_of(const Value& annotations) {
  if (annotations.is_null() || !annotations.is_well_formed()) return {};
  ByteWriter out;
  for (Items items(annotations); !items.empty();) {
    const std::string_view name = items.next().text(), value = items.next().encoded();
    if (!name.starts_with("x-") || is_said_by_broker(name) || tells_of_death(name)) continue;
    out.sized(name);
    out.sized(value);
  }
  return Bytes::copy(out.view());
}

bool amend_envelope(ByteWriter& out, std::string_view encoded, std::size_t payload_bytes, const Bytes& amendment) {
  Envelope envelope;
  if (!decode_envelope(encoded, payload_bytes, envelope)) return false;
  ByteWriter section;
  Writer to(section);
  write_merged(to.descriptor(Descriptor::message_annotations), envelope.head.annotations, entries_of(amendment));
  Message& message = envelope.head;
  message.annotations_section = section.view();
  message.body = envelope.before_payload;
  message.footer = envelope.footer;
  encode_envelope(out, message);
  return message.header_section.size() + section.size() + message.bare_head.size() <= max_envelope_bytes;
}

bool amend_properties(ByteWriter& out, std::string_view encoded, const Bytes& amendment) {
  amqp::BasicProperties properties;
  if (decode_properties(encoded, amqp::stored_limits, properties)) return false;
  const Amended entries = entries_of(amendment);
  amqp::TableWriter headers;
  for (const amqp::Field& field : properties.headers)
    if (!entries.contains(field.name)) headers.put(field.name, field.value);
  ByteWriter map;
  Writer to(map);
  write_merged(to, {}, entries);
  put_entries(headers, Value::of(map.view()));
  properties.headers = headers.table();
  properties.set(amqp::PropertyFlag::headers);
  encode_properties(out, properties);
  return properties.headers.encoded().size() <= max_header_bytes;
}

}  // namespace braid::amqp10
