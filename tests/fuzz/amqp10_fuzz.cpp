// Braid, Apache-2.0.
//
// Any bytes as a frame of AMQP 1.0, as a message, as what is stored of one, as a condition and as an address. A message
// that is taken has sound properties for AMQP 0-9-1 and goes out with its bare message byte for byte; whatever is
// stored, what goes out before the payload can be read.
#include <cstdlib>

#include "codecs/amqp10/address.hpp"
#include "codecs/amqp10/conversion.hpp"
#include "codecs/amqp10/filters.hpp"
#include "codecs/amqp10/frames.hpp"

using namespace braid;
using namespace braid::amqp10;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

void evaluate(const braid::rules::Selector& condition, const Message& message) {
  std::uint64_t steps = 0;
  condition.matches(SelectedMessage(message, message.payload), 0, steps);
  require(steps < 2 * braid::rules::Budget().steps + 64 * message.payload.size());
}

/// What is written of it is understood, and written the same way again.
template <class Performative>
void write_twice(Value said) {
  ByteWriter written[2];
  for (ByteWriter& out : written) {
    Performative performative;
    if (!decode(said, performative)) return require(&out == written);
    Writer to(out);
    encode(to, performative);
    said = Value::of(out.view());
    require(said.encoded() == out.view());
  }
  require(written[0].view() == written[1].view());
}

void as_outgoing(const Outgoing& stored) {
  ByteWriter out;
  const Written written = write_before_payload(out, stored);
  for (std::string_view head = out.view().substr(0, written.head_bytes); !head.empty();)
    require(Value::take(head).is_well_formed(80));
}

void as_message(std::string_view encoded, Message& message) {
  if (decode_message(encoded, message)) return void(message = {});
  PropertiesOfMessage converter;
  converter.convert(message);
  amqp::BasicProperties properties;
  require(!decode_properties(converter.encoded(), {}, properties));
  ByteWriter envelope, out;
  encode_envelope(envelope, message);
  const Written written = write_before_payload(out, {"", "", converter.encoded(), envelope.view(), message.payload});
  out.raw(message.payload);
  out.raw(written.footer);
  require(out.view().ends_with(std::string(message.bare_head).append(message.body).append(message.footer)));
  as_outgoing({"", "", converter.encoded(), {}, message.payload});
}

void as_frame(const Frame& frame) {
  write_twice<Begin>(frame.performative);
  write_twice<Attach>(frame.performative);
  write_twice<Flow>(frame.performative);
  write_twice<Transfer>(frame.performative);
  write_twice<Disposition>(frame.performative);
  write_twice<Detach>(frame.performative);
  write_twice<Open>(frame.performative);
  Message message;
  as_message(frame.payload, message);
  Attach attach;
  if (Terminus source; decode(frame.performative, attach) && decode(attach.source, source))
    if (const auto filters = parse_filters(source.filters)) evaluate(filters->condition, message);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (Frame frame; decode_frame(bytes, 1u << 17, frame).status == FrameStep::Status::frame) as_frame(frame);
  Message message;
  as_message(bytes, message);
  as_outgoing({.exchange = "",
               .routing_key = bytes,
               .properties = bytes,
               .envelope = bytes,
               .was_dead_lettered = size % 2 == 1});
  for (const auto dialect : {braid::rules::Dialect::jms, braid::rules::Dialect::amqp})
    if (braid::rules::Selector condition; !condition.require_sql(bytes, dialect, selected_by))
      evaluate(condition, message);
  if (const auto node = parse_address(bytes, false)) {
    const auto again = parse_address(address_of(*node), false);
    require(again && again->exchange == node->exchange && again->key == node->key);
  }
  return 0;
}
