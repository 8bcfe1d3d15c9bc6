// Braid, Apache-2.0.
//
// Publishes and deliveries on their way through the hooks of extensions (actors/hooks/).
#include "actors/amqp/session.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/hooks.hpp"

namespace braid::amqp {
namespace {

/// Puts the message into the channel as if the client had sent it so. What that shows is in the result.
Result<Bytes, DecodeError> assemble_anew(Channel& channel, const HookedMessage& message, const ContentLimits& limits) {
  const Bytes properties = message.amqp_properties();
  ByteWriter all(properties.size() + message.value().size() + 600);
  all.raw(message.exchange());
  all.raw(message.topic());
  const std::size_t header_at = all.size();
  all.u16(BasicPublish::info.id.class_id);
  all.u16(0);
  all.u64(message.value().size());
  all.raw(properties);
  const std::size_t body_at = all.size(), key_at = message.exchange().size();
  all.raw(message.value());
  const Bytes whole = all.finish();
  channel.publish.exchange = whole.view().substr(0, key_at);
  channel.publish.routing_key = whole.view().substr(key_at, header_at - key_at);
  channel.content.reset();
  channel.content.begin(BasicPublish::info.id);
  const Frame frames[] = {{FrameType::header, channel.number, whole.view().substr(header_at, body_at - header_at)},
                          {FrameType::body, channel.number, whole.view().substr(body_at)}};
  for (const Frame& frame : frames)
    if (const auto error = channel.content.active() ? channel.content.take(frame, limits) : Check())
      return Unexpected{*error};
  return whole;
}

}  // namespace

void Session::publish_hooked(Channel& channel, const Bytes& read) {
  const BasicPublish& method = channel.publish;
  const ContentHeader& header = channel.content.header();
  if (!access_.allow_exchange(method.exchange, method.routing_key, header.properties))
    return fail(channel, access_.refusal(), BasicPublish::info.id);
  const auto pieces = channel.content.body();
  std::string joined;
  if (pieces.size() > 1)
    for (const std::string_view piece : pieces) joined += piece;
  const CallerView client(access_);
  HookedMessage message(client, {method.routing_key,
                                 method.routing_key,
                                 pieces.size() == 1 ? pieces.front() : joined,
                                 {HookedHeaders::Form::amqp, header.encoded},
                                 method.exchange});
  const ext::Verdict verdict = services_.store_hooks->before_store(message);
  if (verdict != ext::Verdict::later) return publish_judged(channel, read, verdict, message);
  channel.content.keep(pin(read));
  channel.busy = true;
  message.when_judged(
      guard([this, number = channel.number, serial = channel.serial](ext::Verdict answer, const HookedMessage& judged) {
        turn([&] { answered(number, serial, [&](Channel& there) { publish_judged(there, {}, answer, judged); }); });
      }));
}

void Session::publish_judged(Channel& channel, const Bytes& read, ext::Verdict verdict, const HookedMessage& message) {
  constexpr MethodId method = BasicPublish::info.id;
  if (verdict == ext::Verdict::pass && message.topic().size() <= max_short_string_bytes) {
    if (!message.is_changed()) return publish_message(channel, read, Reach::unknown);
    const auto whole = assemble_anew(channel, message, content_limits_);
    if (whole) return publish_message(channel, *whole, Reach::unknown);
  }
  channel.content.reset();
  if (verdict == ext::Verdict::drop) return confirm_at_once(channel);
  if (!channel.confirming) return fail(channel, ReplyCode::access_refused, "an extension refuses the message", method);
  channel.confirms.finish(channel.confirms.open(), false);
  note_confirms(channel);
}

bool Session::hook_delivery(std::string_view queue, MessageRecord& stored) {
  const CallerView client(access_);
  HookedMessage message(client, {stored.routing_key,
                                 stored.routing_key,
                                 stored.body,
                                 {HookedHeaders::Form::amqp, stored.properties},
                                 stored.exchange,
                                 queue});
  if (!services_.delivery_hooks->before_delivery(message)) return false;
  if (message.has_other_headers()) stored.properties = (revised_properties_ = message.amqp_properties()).view();
  revised_body_ = message.has_other_value() ? Bytes::copy(message.value()) : Bytes();
  if (message.has_other_value()) stored.body = revised_body_.view();
  return true;
}

[[gnu::noinline]] void Session::settle_withheld(Channel& channel, std::uint64_t tag) {
  if (services_.delivery_hooks->withholds_all()) return;  // it goes back with the channel
  channel.unacknowledged.take(tag, false,
                              [this](const Held& held) { settlements_.add(held, Settlement::acknowledge); });
}

}  // namespace braid::amqp
