// Braid, Apache-2.0.
#include "clients/amqp_client.hpp"

#include "codecs/amqp/codec.hpp"
#include "codecs/amqp/content.hpp"
#include "codecs/amqp/encoder.hpp"

namespace braid::clients {
namespace {

using amqp::BasicProperties;
using amqp::PropertyFlag;

constexpr amqp::ChannelNumber kChannel = 1;
constexpr std::size_t kMostUnconfirmed = 4096;
constexpr std::uint32_t kMostAmqpFrameBytes = 1 << 20;

struct TextProperty {
  std::string_view header;
  std::string_view BasicProperties::*field;
  PropertyFlag flag;
};
constexpr TextProperty kTextProperties[] = {
    {kContentType, &BasicProperties::content_type, PropertyFlag::content_type},
    {kReplyTo, &BasicProperties::reply_to, PropertyFlag::reply_to},
    {kCorrelationId, &BasicProperties::correlation_id, PropertyFlag::correlation_id}};

bool fits_short_text(std::string_view text) {
  return text.size() <= amqp::max_short_string_bytes;
}

bool set_text_property(BasicProperties& properties, std::string_view name, std::string_view value) {
  for (const TextProperty& each : kTextProperties)
    if (each.header == name && fits_short_text(value))
      return properties.*each.field = value, properties.set(each.flag), true;
  return false;
}

std::string encoded_properties(const Record& record) {
  BasicProperties properties;
  amqp::TableWriter headers;
  for (const auto& [name, given] : record.headers) {
    const std::string_view value = given ? std::string_view(*given) : "";
    // CC and BCC would be more routing keys, and as texts they end the channel.
    if (!set_text_property(properties, name, value) && fits_short_text(name) && name != "CC" && name != "BCC")
      headers.put(name, value);
  }
  properties.delivery_mode = amqp::persistent_delivery;
  properties.set(PropertyFlag::delivery_mode);
  properties.headers = headers.table();
  if (!properties.headers.empty()) properties.set(PropertyFlag::headers);
  properties.message_id =
      std::string_view(record.id).substr(record.id.size() - std::min<std::size_t>(record.id.size(), 255));
  if (!record.id.empty()) properties.set(PropertyFlag::message_id);
  properties.timestamp = static_cast<std::uint64_t>(record.timestamp_ms / 1000);
  if (record.timestamp_ms >= 0) properties.set(PropertyFlag::timestamp);
  ByteWriter encoded;
  amqp::encode_properties(encoded, properties);
  return std::string(encoded.view());
}

void read_properties(const BasicProperties& properties, Record& into) {
  for (const amqp::Field& field : properties.headers) {
    std::string text(field.value.is_bytes() ? field.value.as_text() : "");
    if (!field.value.is_bytes()) field.value.print(text);
    into.headers.emplace_back(field.name, std::move(text));
  }
  for (const TextProperty& each : kTextProperties)
    if (properties.has(each.flag)) into.headers.emplace_back(each.header, properties.*each.field);
  into.id = properties.message_id;
  const auto keep = [&](PropertyFlag flag, const char* name, std::string_view value) {
    if (properties.has(flag)) into.properties.emplace_back(name, value);
  };
  keep(PropertyFlag::content_encoding, "content-encoding", properties.content_encoding);
  keep(PropertyFlag::priority, "priority", std::to_string(properties.priority));
  keep(PropertyFlag::expiration, "expiration", properties.expiration);
  keep(PropertyFlag::type, "type", properties.type);
  keep(PropertyFlag::user_id, "user-id", properties.user_id);
  keep(PropertyFlag::app_id, "app-id", properties.app_id);
  if (properties.has(PropertyFlag::timestamp) && properties.timestamp < INT64_MAX / 1000)
    into.timestamp_ms = static_cast<std::int64_t>(properties.timestamp * 1000);
}

}  // namespace

struct AmqpClient::Channel {
  Channel(const Endpoint& endpoint, std::string its_vhost) : socket(endpoint), vhost(std::move(its_vhost)) {}

  Socket socket;
  const std::string vhost;
  amqp::Decoder decoder{kMostAmqpFrameBytes, amqp::Decoder::Peer::server};
  std::uint32_t frame_max = 0;
  std::uint64_t published = 0;
  Sending sending{0};  ///< by that number
  bool confirms = false;
  std::uint16_t prefetch = 0;
  std::int64_t heartbeat_ms = 0;
  std::optional<amqp::DeliveryTag> unacknowledged;
  std::optional<std::string> blocked_for;  ///< the broker's reason

  const std::string& short_text(const std::string& text) const {
    if (!fits_short_text(text)) socket.fail("a name must be at most 255 bytes in AMQP", Trouble::mistake);
    return text;
  }

  void check(const amqp::Check& fault) const {
    if (fault) socket.fail("the broker's frame: " + amqp::describe(*fault));
  }

  template <class Close>
  void check_closed(const amqp::Method& method) const {
    if (const auto* close = std::get_if<Close>(&method))
      socket.fail(std::string(close->reply_text),
                  close->reply_code == amqp::ReplyCode::not_found ? Trouble::not_found : Trouble::refused);
  }

  template <class Method>
  void send(const Method& method, amqp::ChannelNumber channel = kChannel) {
    amqp::encode_method(socket.outbox(), channel, method);
  }

  template <class Answer, class Method>
  Answer ask(const Method& method, amqp::ChannelNumber channel = kChannel) {
    send(method, channel);
    while (true)
      if (const amqp::Method answer = next_method(); std::holds_alternative<Answer>(answer))
        return std::get<Answer>(answer);
  }

  /// A broker that is short of memory or disk keeps what it was sent, and takes it when that is over: who gave up and
  /// sent it again would have it there twice. For any other reason, as a lost majority, another server may do better.
  void await_more() {
    const Endpoint& endpoint = socket.endpoint();
    const bool waits = blocked_for && blocked_for->find("low on") != std::string::npos && endpoint.held_up;
    const auto why = [&] {
      return endpoint.text() + (blocked_for ? " blocks publishers: " + *blocked_for : " does not answer");
    };
    if (waits) endpoint.held_up(why());
    while (!socket.send_or_receive()) {
      if (!waits) socket.fail(why(), Trouble::away);
      // Its silence says nothing now. It is there if it lets another in, and resets a connection that it has forgotten.
      AmqpClient(endpoint, vhost).close();
      amqp::encode_heartbeat(socket.outbox());
    }
  }

  /// Views of these are good until the next call.
  amqp::Frame next_frame() {
    for (amqp::Frame frame;; await_more()) {
      const auto step = decoder.next(socket.received(), frame);
      if (step.status == amqp::Decoder::Status::frame) return socket.take(step.bytes), frame;
      if (step.status != amqp::Decoder::Status::need_more) check(decoder.error());
    }
  }

  amqp::Frame next_frame(amqp::FrameType type) {
    amqp::Frame frame;
    while (frame.type == amqp::FrameType::heartbeat) frame = next_frame();
    if (frame.type != type && frame.type == amqp::FrameType::method) method_in(frame);
    if (frame.type != type) socket.fail("the broker's frames are out of order");
    return frame;
  }

  amqp::Method method_in(const amqp::Frame& frame) const {
    amqp::Method method;
    check(amqp::decode_method(frame.payload, amqp::stored_limits, method));
    check_closed<amqp::ConnectionClose>(method);
    check_closed<amqp::ChannelClose>(method);
    return method;
  }

  amqp::Method next_method() { return method_in(next_frame(amqp::FrameType::method)); }

  /// What follows a method.
  Record read_content(std::string_view exchange, std::string_view routing_key) {
    Record record{std::string(exchange), std::string(routing_key), ""};
    amqp::ContentHeader header;
    check(amqp::decode_content_header(next_frame(amqp::FrameType::header).payload, amqp::stored_limits, header));
    if (header.body_bytes > socket.endpoint().most_message_bytes)
      socket.fail("a message of " + std::to_string(header.body_bytes) + " bytes is too large");
    read_properties(header.properties, record);
    while (record.value->size() < header.body_bytes) *record.value += next_frame(amqp::FrameType::body).payload;
    return record;
  }

  template <class Delivery>
  Record read_delivery(const Delivery& delivery) {
    Record record = read_content(delivery.exchange, delivery.routing_key);
    record.more = {{"redelivered", delivery.redelivered}};
    return record;
  }

  /// Or why it cannot be sent.
  const char* write_publish(const Record& record) {
    const std::string properties = encoded_properties(record);
    if (!fits_short_text(*record.key)) return "a routing key must be at most 255 bytes in AMQP";
    if (properties.size() + 12 + amqp::frame_overhead_bytes > frame_max) return "its headers do not fit into a frame";
    FrameWriter out;
    amqp::encode_content(out, kChannel, frame_max, amqp::BasicPublish{0, short_text(record.topic), *record.key, true},
                         properties, Bytes::literal(record.value ? std::string_view(*record.value) : ""));
    for (const Bytes& part : out.finish()) socket.outbox().raw(part);
    return nullptr;
  }

  /// A nack may overtake the acks of earlier publishes, which wait for a disk.
  void take_confirm(const Records& records) {
    auto& open = sending.open;
    const auto settle = [&](const auto* confirm, bool is_taken) {
      if (!confirm) return;
      const std::uint64_t tag = confirm->delivery_tag.value;
      const auto first = confirm->multiple ? open.begin() : open.lower_bound(tag), end = open.upper_bound(tag);
      if (!is_taken && first != end)
        sending.refuse(first->second,
                       {.reason = "the broker has refused a message: is its queue full?", .is_for_now = true});
      open.erase(first, end);
    };
    const amqp::Method answer = next_method();
    if (const auto* blocked = std::get_if<amqp::ConnectionBlocked>(&answer)) blocked_for.emplace(blocked->reason);
    if (std::holds_alternative<amqp::ConnectionUnblocked>(answer)) blocked_for.reset();
    settle(std::get_if<amqp::BasicAck>(&answer), true);
    settle(std::get_if<amqp::BasicNack>(&answer), false);
    const auto* returned = std::get_if<amqp::BasicReturn>(&answer);
    if (!returned) return;
    // It comes before its confirm, and has no number: it is the first that looks the same.
    const Record back = read_content(returned->exchange, returned->routing_key);
    for (const auto& [number, place] : open) {
      const Record& sent = records[place];
      if (sent.key != back.key || sending.refusals.contains(place)) continue;
      if (back.id.empty() ? sent.value.value_or("") != *back.value : !sent.id.ends_with(back.id)) continue;
      return sending.refuse(place,
                            {"no queue gets the key '" + *sent.key + "' from the exchange '" + sent.topic + "'", true});
    }
    socket.fail("the broker returns a message that it was not sent");
  }
};

AmqpClient::AmqpClient(const Endpoint& endpoint, const std::string& vhost, std::uint16_t heartbeat_s)
    : channel_(std::make_unique<Channel>(endpoint, vhost)) {
  Channel& it = *channel_;
  it.socket.outbox().raw(amqp::protocol_header);
  it.next_method();
  amqp::TableWriter properties;
  properties.put("product", "braid").open_table("capabilities");
  properties.put("authentication_failure_close", true).put("consumer_cancel_notify", true);
  properties.put("connection.blocked", true).close();
  const std::string login =
      endpoint.user.empty() ? std::string("\0guest\0guest", 12) : '\0' + endpoint.user + '\0' + endpoint.password;
  amqp::ConnectionStartOk start{properties.table(), "PLAIN", {login}};
  if (endpoint.user.empty() && !endpoint.certificate.empty()) start.mechanism = "EXTERNAL", start.response = {};
  const std::uint32_t offered = it.ask<amqp::ConnectionTune>(start, 0).frame_max;
  it.frame_max = offered == 0 ? kMostAmqpFrameBytes : std::min(offered, kMostAmqpFrameBytes);
  if (it.frame_max < amqp::specified_min_frame_max) it.socket.fail("the broker's frames are smaller than any may be");
  it.heartbeat_ms = std::int64_t{heartbeat_s} * 1000;
  it.send(amqp::ConnectionTuneOk{kChannel, it.frame_max, heartbeat_s}, 0);
  it.ask<amqp::ConnectionOpenOk>(amqp::ConnectionOpen{it.short_text(vhost), {}}, 0);
  it.ask<amqp::ChannelOpenOk>(amqp::ChannelOpen{});
}

AmqpClient::~AmqpClient() = default;

Refusals AmqpClient::publish(const Records& records) {
  Channel& it = *channel_;
  Sending& sending = it.sending = Sending{records.size()};
  if (!std::exchange(it.confirms, true)) it.ask<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{});
  for (std::size_t place = 0; place < sending.end; ++place) {
    while (sending.open.size() >= kMostUnconfirmed) it.take_confirm(records);
    if (place >= sending.end) break;
    if (const char* const reason = it.write_publish(records[place]))
      sending.refuse(place, {reason});
    else
      sending.await_answer(++it.published, place);
  }
  while (sending.awaits_answers()) it.take_confirm(records);
  return std::move(sending.refusals);
}

const Sending& AmqpClient::sending() const {
  return channel_->sending;
}

void AmqpClient::check_usable() {
  if (channel_->socket.receive_within(0)) channel_->socket.fail("the broker has ended the connection", Trouble::away);
}

void AmqpClient::declare_queue(const std::string& queue, const std::string& exchange,
                               std::span<const std::string> keys) {
  Channel& it = *channel_;
  amqp::QueueDeclare request;
  request.queue = it.short_text(queue);
  request.durable = true;
  it.ask<amqp::QueueDeclareOk>(request);
  for (const std::string& key : keys)
    it.ask<amqp::QueueBindOk>(amqp::QueueBind{0, queue, it.short_text(exchange), it.short_text(key), false, {}});
}

bool AmqpClient::get(const std::string& queue, const std::function<void(const Record&)>& take) {
  Channel& it = *channel_;
  it.send(amqp::BasicGet{0, it.short_text(queue)});
  const amqp::Method answer = it.next_method();
  const auto* got = std::get_if<amqp::BasicGetOk>(&answer);
  if (!got) return false;
  take(it.read_delivery(*got));
  it.unacknowledged = got->delivery_tag;
  acknowledge();
  return true;
}

void AmqpClient::expect_queue(const std::string& queue) {
  amqp::QueueDeclare request;
  request.queue = channel_->short_text(queue);
  request.passive = true;
  channel_->ask<amqp::QueueDeclareOk>(request);
}

void AmqpClient::consume(const std::string& queue, std::uint16_t prefetch, std::optional<std::int64_t> stream_offset) {
  Channel& it = *channel_;
  it.ask<amqp::BasicQosOk>(amqp::BasicQos{0, it.prefetch = prefetch});
  amqp::BasicConsume request;
  request.queue = it.short_text(queue);
  amqp::TableWriter arguments;
  if (stream_offset) request.arguments = arguments.put(kStreamOffset, *stream_offset).table();
  it.ask<amqp::BasicConsumeOk>(request);
}

void AmqpClient::receive(std::int64_t wait_ms, const TakeRecord& take) {
  Channel& it = *channel_;
  // A heartbeat has no answer. This has, and changes nothing.
  if (it.socket.is_ping_due(it.heartbeat_ms == 0 ? INT64_MAX : it.heartbeat_ms / 4))
    it.send(amqp::BasicQos{0, it.prefetch});
  if (it.socket.received().empty() && !it.socket.receive_within(wait_ms)) return;
  for (bool wants_more = true; wants_more && !it.socket.received().empty();) {
    const amqp::Frame frame = it.next_frame();
    if (frame.type == amqp::FrameType::heartbeat) continue;
    if (frame.type != amqp::FrameType::method) it.socket.fail("the broker's frames are out of order");
    const amqp::Method method = it.method_in(frame);
    if (std::holds_alternative<amqp::BasicCancel>(method)) it.socket.fail("the queue is gone", Trouble::not_found);
    const auto* delivery = std::get_if<amqp::BasicDeliver>(&method);
    if (!delivery) continue;
    Record record = it.read_delivery(*delivery);
    it.unacknowledged = delivery->delivery_tag;
    wants_more = take(record);
  }
}

void AmqpClient::acknowledge() {
  if (const auto last = std::exchange(channel_->unacknowledged, {})) channel_->send(amqp::BasicAck{*last, true});
  channel_->socket.flush();
}

void AmqpClient::close() {
  channel_->ask<amqp::ConnectionCloseOk>(amqp::ConnectionClose{}, 0);
}

}  // namespace braid::clients
