// Braid, Apache-2.0.
#include "codecs/amqp10/revision.hpp"

#include "codecs/amqp10/writer.hpp"
#include "model/utf8.hpp"

namespace braid::amqp10 {
namespace {

void write_revised_head(ByteWriter& out, const Message& head, const Revision& revision) {
  out.raw(head.header_section);
  out.raw(head.annotations_section);
  if (!revision.properties) return out.raw(head.bare_head);
  if (const Value first = Value::of(head.bare_head); first.descriptor() == Descriptor::properties)
    out.raw(first.encoded());
  Writer to(out);
  const Writer::Open map = to.descriptor(Descriptor::application_properties).open_map();
  for (Items entries(head.application_properties); !entries.empty();)
    if (const Value name = entries.next(), value = entries.next(); !revision.properties->contains(name.text()))
      to.encoded(name.encoded()).encoded(value.encoded());
  for (const auto& [name, value] : *revision.properties)
    if (value && is_utf8(name)) to.string(name).text_or_binary(*value);
  to.close(map);
}

/// What stands between head and payload.
Bytes revised_prefix(std::string_view before, const Revision& revision) {
  if (!revision.payload) return Bytes::copy(before);
  before.remove_prefix(std::min<std::size_t>(before.size(), 1));
  Value::take(before);
  const bool was_string = !before.empty() && (before.front() & 0x0f) == 0x01;
  ByteWriter out(16);
  Writer to(out);
  if (was_string && is_utf8(*revision.payload))
    to.descriptor(Descriptor::value).fixed(0xb1, revision.payload->size(), 4);
  else
    to.descriptor(Descriptor::data).binary_head(revision.payload->size());
  return out.finish();
}

}  // namespace

Bytes revise_envelope(std::string_view envelope, std::size_t payload_bytes, const Revision& revision) {
  Envelope was;
  if (envelope.empty() || !decode_envelope(envelope, payload_bytes, was)) return {};
  ByteWriter head, out;
  write_revised_head(head, was.head, revision);
  out.sized(head.view());
  out.sized(revised_prefix(was.before_payload, revision).view());
  out.raw(was.footer);
  return out.finish();
}

Bytes revise_message(const Message& message, const Revision& revision) {
  ByteWriter out;
  write_revised_head(out, message, revision);
  out.raw(revised_prefix(message.body.substr(0, message.body.size() - message.payload.size()), revision));
  out.raw(revision.payload.value_or(message.payload));
  out.raw(message.footer);
  return out.finish();
}

}  // namespace braid::amqp10
