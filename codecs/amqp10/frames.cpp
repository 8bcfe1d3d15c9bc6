// Braid, Apache-2.0.
#include "codecs/amqp10/frames.hpp"

#include <algorithm>

#include "model/utf8.hpp"

namespace braid::amqp10 {

namespace {

/// So that a frame with an error fits into the smallest that a peer may ask for.
constexpr std::size_t kMostDescriptionBytes = 384;

/// Names in it are the peer's, and need not be UTF-8.
void encode_error(Writer& to, const Error* error) {
  if (!error) return;
  std::string description = error->description.substr(0, kMostDescriptionBytes);
  if (!is_utf8(description))
    for (char& c : description) c = static_cast<unsigned char>(c) < 0x80 ? c : '?';
  const auto list = to.open_list(Descriptor::error);
  to.symbol(error->condition).string(description).close(list);
}

void encode_outcome(Writer& to, const State& state) {
  if (state.outcome == Descriptor::none) return;
  const auto list = to.open_list(state.outcome);
  if (state.outcome == Descriptor::declared) to.binary(*state.transaction);
  if (state.outcome == Descriptor::modified) to.boolean(state.delivery_failed).boolean(state.undeliverable_here);
  encode_error(to, state.error);
  to.close(list);
}

}  // namespace

FrameStep decode_frame(std::string_view bytes, std::uint32_t max_bytes, Frame& into) {
  using enum FrameStep::Status;
  if (bytes.size() < frame_header_bytes) return {need_more, frame_header_bytes};
  const auto* header = reinterpret_cast<const std::uint8_t*>(bytes.data());
  const std::size_t size = load_big<std::uint32_t>(header), body_at = header[4] * std::size_t{4};
  if (size > max_bytes) return {failed, 0, "a frame that is larger than max-frame-size"};
  if (body_at < frame_header_bytes || body_at > size) return {failed, 0, "a frame whose body begins outside of it"};
  if (header[5] > static_cast<std::uint8_t>(FrameType::sasl)) return {failed, 0, "a frame of an unknown type"};
  if (bytes.size() < size) return {need_more, size};
  into.type = static_cast<FrameType>(header[5]);
  into.channel = load_big<std::uint16_t>(header + 6);
  into.payload = bytes.substr(body_at, size - body_at);
  into.performative = body_at == size ? Value() : Value::take(into.payload);
  if (body_at < size && into.performative.type() != Type::described)
    return {failed, 0, "a frame without a performative"};
  return {frame, size};
}

std::size_t begin_frame(ByteWriter& out, FrameType type, std::uint16_t channel) {
  std::uint8_t* header = out.grow(frame_header_bytes);
  header[4] = frame_header_bytes / 4;
  header[5] = static_cast<std::uint8_t>(type);
  store_big(header + 6, channel);
  return out.size() - frame_header_bytes;
}

void end_frame(ByteWriter& out, std::size_t begun, std::size_t more_bytes) {
  out.patch(begun, static_cast<std::uint32_t>(out.size() - begun + more_bytes));
}

// -- decoding ---------------------------------------------------------------------------------------------------------

bool decode(const Value& from, Open& into) {
  Fields fields(from);
  into.container_id = fields.typed(Type::string).text();
  into.hostname = fields.typed(Type::string).text();
  into.max_frame_bytes = fields.number(UINT32_MAX);
  into.channel_max = static_cast<std::uint16_t>(fields.number(UINT16_MAX));
  into.idle_timeout_ms = fields.number(0);
  fields.skip(2);  // locales
  into.offered_capabilities = fields.any();
  fields.skip();
  into.properties = fields.typed(Type::map);
  return !fields.failed();
}

bool decode(const Value& from, Begin& into) {
  Fields fields(from);
  into.remote_channel = fields.optional_number();
  into.next_outgoing_id = fields.required_number();
  into.incoming_window = fields.required_number();
  into.outgoing_window = fields.required_number();
  into.handle_max = fields.number(UINT32_MAX);
  return !fields.failed();
}

bool decode(const Value& from, Attach& into) {
  Fields fields(from);
  const Value name = fields.typed(Type::string);
  into.name = name.text();
  into.handle = fields.required_number();
  into.is_receiver = fields.flag();
  const std::uint32_t sender_mode = fields.number(2), receiver_mode = fields.number(0);
  into.sender_settles = static_cast<SenderSettles>(sender_mode);
  into.receiver_settles_second = receiver_mode == 1;
  into.source = fields.typed(Type::described);
  into.target = fields.typed(Type::described);
  into.unsettled = fields.typed(Type::map);
  into.incomplete_unsettled = fields.flag();
  into.initial_delivery_count = fields.number(0);
  into.max_message_bytes = fields.typed(Type::unsigned_integer).as_unsigned();
  into.offered_capabilities = fields.any();
  into.desired_capabilities = fields.any();
  into.properties = fields.typed(Type::map);
  return !fields.failed() && !name.is_null() && sender_mode <= 2 && receiver_mode <= 1 &&
         into.source.is_well_formed() && into.target.is_well_formed();
}

bool decode(const Value& from, Terminus& into) {
  Fields fields(from);
  const Value address = fields.any();
  if (address.is_text()) into.address = address.text();
  into.is_durable = fields.number(0) != 0;
  fields.skip(2);  // when it expires
  into.is_dynamic = fields.flag();
  fields.skip();
  if (from.descriptor() == Descriptor::source) {
    into.copies = fields.any().text() == "copy";
    into.filters = fields.typed(Type::map);
    into.default_outcome = fields.typed(Type::described);
    fields.skip();
  }
  into.capabilities = fields.any();
  return !fields.failed() && (address.is_text() || address.is_null());
}

bool decode(const Value& from, Flow& into) {
  Fields fields(from);
  into.next_incoming_id = fields.optional_number();
  into.incoming_window = fields.required_number();
  into.next_outgoing_id = fields.required_number();
  into.outgoing_window = fields.required_number();
  into.handle = fields.optional_number();
  into.delivery_count = fields.optional_number();
  into.link_credit = fields.optional_number();
  fields.skip();  // available
  into.drain = fields.flag();
  into.echo = fields.flag();
  into.properties = fields.typed(Type::map);
  return !fields.failed();
}

bool decode(const Value& from, Transfer& into) {
  Fields fields(from);
  into.handle = fields.required_number();
  into.delivery_id = fields.optional_number();
  into.tag = fields.typed(Type::binary).bytes();
  into.format = fields.number(0);
  into.settled = fields.flag();
  into.more = fields.flag();
  fields.skip();  // a sender that would have the receiver settle first loses nothing when it settles second
  into.state = fields.typed(Type::described);
  into.resume = fields.flag();
  into.aborted = fields.flag();
  return !fields.failed();
}

bool decode(const Value& from, State& into) {
  Value outcome = from;
  Descriptor kind = from.descriptor();
  if (kind == Descriptor::transactional_state) {
    Fields fields(from);
    into.transaction = fields.typed(Type::binary).bytes();
    outcome = fields.typed(Type::described);
    kind = outcome.descriptor();
    if (fields.failed()) return false;
  }
  if (kind == Descriptor::none || kind == Descriptor::received) return true;
  into.outcome = kind;
  if (kind != Descriptor::modified) return kind >= Descriptor::accepted && kind <= Descriptor::released;
  Fields fields(outcome);
  into.delivery_failed = fields.flag();
  into.undeliverable_here = fields.flag();
  into.annotations = fields.typed(Type::map);
  return !fields.failed();
}

bool decode(const Value& from, Disposition& into) {
  Fields fields(from);
  into.is_receiver = fields.flag();
  into.first = fields.required_number();
  into.last = fields.number(into.first);
  into.settled = fields.flag();
  // Backwards, it would be a range around all ids.
  if (into.is_receiver && static_cast<std::int32_t>(into.last - into.first) < 0) return false;
  // What a sender says is an echo of ours, whatever that was.
  return (!into.is_receiver || decode(fields.typed(Type::described), into.state)) && !fields.failed();
}

bool decode(const Value& from, Detach& into) {
  Fields fields(from);
  into.handle = fields.required_number();
  into.closed = fields.flag();
  return !fields.failed();
}

// -- encoding ---------------------------------------------------------------------------------------------------------

void encode(Writer& to, const Open& open) {
  const auto list = to.open_list(Descriptor::open);
  to.string(open.container_id);
  open.hostname.empty() ? to.null() : to.string(open.hostname);
  to.uint(open.max_frame_bytes).ushort(open.channel_max);
  open.idle_timeout_ms == 0 ? to.null() : to.uint(open.idle_timeout_ms);
  to.null(2).encoded(open.offered_capabilities.encoded()).null().encoded(open.properties.encoded()).close(list);
}

void encode(Writer& to, const Begin& begin) {
  const auto list = to.open_list(Descriptor::begin);
  begin.remote_channel ? to.ushort(static_cast<std::uint16_t>(*begin.remote_channel)) : to.null();
  to.uint(begin.next_outgoing_id).uint(begin.incoming_window).uint(begin.outgoing_window).uint(begin.handle_max);
  to.close(list);
}

void encode(Writer& to, const Attach& attach) {
  const auto list = to.open_list(Descriptor::attach);
  to.string(attach.name).uint(attach.handle).boolean(attach.is_receiver);
  to.ubyte(static_cast<std::uint8_t>(attach.sender_settles)).ubyte(attach.receiver_settles_second ? 1 : 0);
  to.encoded(attach.source.encoded()).encoded(attach.target.encoded());
  to.encoded(attach.unsettled.encoded()).boolean(attach.incomplete_unsettled);
  attach.is_receiver ? to.null() : to.uint(attach.initial_delivery_count);
  attach.max_message_bytes == 0 ? to.null() : to.ulong(attach.max_message_bytes);
  to.encoded(attach.offered_capabilities.encoded()).null().encoded(attach.properties.encoded()).close(list);
}

void encode(Writer& to, Descriptor kind, const Terminus& terminus) {
  const auto list = to.open_list(kind);
  terminus.address ? to.string(*terminus.address) : to.null();
  to.uint(terminus.is_durable ? 1u : 0u);
  terminus.is_durable ? to.symbol("never") : to.null();
  to.null().boolean(terminus.is_dynamic).null();
  if (kind == Descriptor::source) {
    to.symbol(terminus.copies ? "copy" : "move").encoded(terminus.filters.encoded());
    constexpr std::string_view outcomes[] = {"amqp:accepted:list", "amqp:rejected:list", "amqp:released:list",
                                             "amqp:modified:list"};
    to.encoded(terminus.default_outcome.encoded()).symbols(outcomes);
  }
  to.encoded(terminus.capabilities.encoded()).close(list);
}

void encode(Writer& to, const Flow& flow) {
  const auto list = to.open_list(Descriptor::flow);
  to.uint(flow.next_incoming_id).uint(flow.incoming_window).uint(flow.next_outgoing_id).uint(flow.outgoing_window);
  if (flow.handle) to.uint(flow.handle).uint(flow.delivery_count).uint(flow.link_credit).null().boolean(flow.drain);
  to.close(list);
}

void encode(Writer& to, const Transfer& transfer) {
  const auto list = to.open_list(Descriptor::transfer);
  to.uint(transfer.handle).uint(transfer.delivery_id).binary(transfer.tag).uint(transfer.format);
  to.boolean(transfer.settled).boolean(transfer.more);
  if (!transfer.state.is_null()) to.null().encoded(transfer.state.encoded());
  to.close(list);
}

void encode(Writer& to, const State& state) {
  if (!state.transaction || state.outcome == Descriptor::declared) return encode_outcome(to, state);
  const auto list = to.open_list(Descriptor::transactional_state);
  encode_outcome(to.binary(*state.transaction), state);
  to.close(list);
}

void encode(Writer& to, const Disposition& disposition) {
  const auto list = to.open_list(Descriptor::disposition);
  to.boolean(disposition.is_receiver).uint(disposition.first).uint(disposition.last).boolean(disposition.settled);
  encode(to, disposition.state);
  to.close(list);
}

void encode(Writer& to, const Detach& detach) {
  const auto list = to.open_list(Descriptor::detach);
  encode_error(to.uint(detach.handle).boolean(detach.closed), detach.error);
  to.close(list);
}

void encode(Writer& to, const Ending& ending) {
  const auto list = to.open_list(ending.kind);
  encode_error(to, ending.error);
  to.close(list);
}

}  // namespace braid::amqp10
