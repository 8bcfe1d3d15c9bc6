// Braid, Apache-2.0.
#include "apps/braid/protocols/amqp_client.hpp"

#include <set>

#include "codecs/amqp/codec.hpp"
#include "codecs/amqp/encoder.hpp"

namespace braid::cli {
namespace {

constexpr amqp::ChannelNumber the_channel = 1;
constexpr std::size_t unconfirmed_at_most = 4096;

const std::string& short_text(const std::string& text) {
  if (text.size() > UINT8_MAX) fail_usage("AMQP has no room for a name of more than 255 bytes");
  return text;
}

void check_amqp(const amqp::Check& fault) {
  if (fault) fail("the broker's frame: " + amqp::describe(*fault));
}

template <class Close>
void check_closed(const amqp::Method& method) {
  if (const auto* close = std::get_if<Close>(&method))
    fail(std::string(close->reply_text),
         close->reply_code == amqp::ReplyCode::not_found ? exit_code::not_found : exit_code::error);
}

void encode_record(FrameWriter& out, const Record& record, std::uint32_t frame_max) {
  amqp::TableWriter headers;
  for (const auto& [name, value] : record.headers) headers.put(short_text(name), std::string_view(*value));
  amqp::BasicProperties properties;
  properties.delivery_mode = amqp::persistent_delivery;
  properties.set(amqp::PropertyFlag::delivery_mode);
  properties.headers = headers.table();
  if (!record.headers.empty()) properties.set(amqp::PropertyFlag::headers);
  ByteWriter encoded;
  amqp::encode_properties(encoded, properties);
  amqp::encode_content(out, the_channel, frame_max,
                       amqp::BasicPublish{0, short_text(record.topic), short_text(*record.key), true}, encoded.view(),
                       Bytes::literal(*record.value));
}

}  // namespace

template <class Method>
void AmqpClient::send(amqp::ChannelNumber channel, const Method& method) {
  ByteWriter out;
  amqp::encode_method(out, channel, method);
  socket_.send(out.view());
}

template <class Answer, class Method>
Answer AmqpClient::ask(amqp::ChannelNumber channel, const Method& method) {
  send(channel, method);
  while (true)
    if (const amqp::Method answer = next_method(); std::holds_alternative<Answer>(answer))
      return std::get<Answer>(answer);
}

amqp::Frame AmqpClient::next_frame() {
  for (amqp::Frame frame;; socket_.receive_more()) {
    const auto step = decoder_.next(socket_.received(), frame);
    if (step.status == amqp::Decoder::Status::frame) return socket_.take(step.bytes), frame;
    if (step.status != amqp::Decoder::Status::need_more) check_amqp(decoder_.error());
  }
}

amqp::Method AmqpClient::next_method() {
  amqp::Frame frame;
  while (frame.type != amqp::FrameType::method) frame = next_frame();
  amqp::Method method;
  check_amqp(amqp::decode_method(frame.payload, amqp::stored_limits, method));
  check_closed<amqp::ConnectionClose>(method);
  check_closed<amqp::ChannelClose>(method);
  return method;
}

AmqpClient::AmqpClient(const Endpoint& endpoint, const std::string& vhost) : socket_(endpoint) {
  socket_.send(amqp::protocol_header);
  next_method();
  const Place& place = endpoint.place;
  amqp::TableWriter properties;
  properties.put("product", "braid").open_table("capabilities");
  properties.put("authentication_failure_close", true).put("consumer_cancel_notify", true).close();
  const std::string login = place.user.empty() ? std::string("\0guest\0guest", 12)
                                               : '\0' + place.user + '\0' + from_environment("BRAID_PASSWORD");
  amqp::ConnectionStartOk start{properties.table(), "PLAIN", {login}};
  if (place.user.empty() && !place.certificate.empty()) start.mechanism = "EXTERNAL", start.response = {};
  frame_max_ = ask<amqp::ConnectionTune>(0, start).frame_max;
  send(0, amqp::ConnectionTuneOk{the_channel, frame_max_, 0});
  ask<amqp::ConnectionOpenOk>(0, amqp::ConnectionOpen{short_text(vhost), {}});
  ask<amqp::ChannelOpenOk>(the_channel, amqp::ChannelOpen{});
}

void AmqpClient::publish(const Records& records) {
  if (!std::exchange(confirms_, true)) ask<amqp::ConfirmSelectOk>(the_channel, amqp::ConfirmSelect{});
  for (std::size_t sent = 0; sent < records.size();) {
    FrameWriter out;
    std::set<std::uint64_t> open;
    for (; sent < records.size() && open.size() < unconfirmed_at_most; open.insert(open.end(), ++published_))
      encode_record(out, records[sent++], frame_max_);
    std::string whole;
    for (const Bytes& part : out.finish()) whole += part.view();
    socket_.send(whole);
    while (!open.empty()) {
      const amqp::Method answer = next_method();
      if (std::holds_alternative<amqp::BasicNack>(answer)) fail("the broker has refused a message: is its queue full?");
      if (std::holds_alternative<amqp::BasicReturn>(answer))
        fail("no queue gets that message; `braid trace message` says why", exit_code::not_found);
      if (const auto* ack = std::get_if<amqp::BasicAck>(&answer))
        open.erase(ack->multiple ? open.begin() : open.lower_bound(ack->delivery_tag.value),
                   open.upper_bound(ack->delivery_tag.value));
    }
  }
}

Record AmqpClient::read_content(std::string_view exchange, std::string_view routing_key, bool redelivered) {
  Record record{std::string(exchange), std::string(routing_key), ""};
  record.more = {{"redelivered", redelivered}};
  amqp::ContentHeader header;
  check_amqp(amqp::decode_content_header(next_frame().payload, amqp::stored_limits, header));
  for (const amqp::Field& field : header.properties.headers) {
    std::string text(field.value.is_bytes() ? field.value.as_text() : "");
    if (!field.value.is_bytes()) field.value.print(text);
    record.headers.emplace_back(field.name, std::move(text));
  }
  if (header.properties.has(amqp::PropertyFlag::timestamp))
    record.timestamp_ms = static_cast<std::int64_t>(header.properties.timestamp * 1000);
  while (record.value->size() < header.body_bytes) *record.value += next_frame().payload;
  return record;
}

bool AmqpClient::get(const std::string& queue, const std::function<void(const Record&)>& take) {
  send(the_channel, amqp::BasicGet{0, short_text(queue)});
  const amqp::Method answer = next_method();
  const auto* got = std::get_if<amqp::BasicGetOk>(&answer);
  if (!got) return false;
  take(read_content(got->exchange, got->routing_key, got->redelivered));
  send(the_channel, amqp::BasicAck{got->delivery_tag});
  return true;
}

void AmqpClient::consume(const std::string& queue) {
  ask<amqp::BasicQosOk>(the_channel, amqp::BasicQos{0, unconfirmed_at_most});
  amqp::BasicConsume request;
  request.queue = short_text(queue);
  ask<amqp::BasicConsumeOk>(the_channel, request);
}

void AmqpClient::receive(std::int64_t wait_ms, const TakeRecord& take) {
  if (socket_.received().empty() && !socket_.receive_within(wait_ms)) return;
  std::optional<amqp::DeliveryTag> last;
  for (bool wants_more = true; wants_more && !socket_.received().empty();) {
    const amqp::Method method = next_method();
    const auto* delivery = std::get_if<amqp::BasicDeliver>(&method);
    if (!delivery) fail("the queue is gone");
    last = delivery->delivery_tag;
    wants_more = take(read_content(delivery->exchange, delivery->routing_key, delivery->redelivered));
  }
  if (last) send(the_channel, amqp::BasicAck{*last, true});
}

void AmqpClient::close() {
  ask<amqp::ConnectionCloseOk>(0, amqp::ConnectionClose{});
}

}  // namespace braid::cli
