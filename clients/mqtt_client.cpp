// Braid, Apache-2.0.
#include "clients/mqtt_client.hpp"

#include "codecs/mqtt/encoder.hpp"

namespace braid::clients {
namespace {

using mqtt::PropertyId;
using mqtt::ReasonCode;

/// Of messages that come while an answer is waited for.
constexpr std::size_t kMostEarlyBytes = 256u << 20;
constexpr std::pair<std::string_view, PropertyId> kMqttProperties[] = {{kContentType, PropertyId::content_type},
                                                                       {kReplyTo, PropertyId::response_topic},
                                                                       {kCorrelationId, PropertyId::correlation_data}};

std::string sentence_of(ReasonCode reason, const mqtt::Properties& properties, const std::string& what) {
  const auto said = properties.text(PropertyId::reason_string);
  return mqtt::describe({reason, what}) + (said ? ": " + std::string(*said) : "");
}

/// It is this message that is wrong, not the moment.
bool is_for_good(ReasonCode reason) {
  return reason == ReasonCode::not_authorized || reason == ReasonCode::topic_name_invalid ||
         reason == ReasonCode::payload_format_invalid;
}

/// What MQTT cannot carry is left out, as it is for our own subscribers.
void write_headers(mqtt::PropertyWriter& to, const Record& record) {
  std::uint64_t written = 0;
  for (const auto& header : record.headers) {
    const std::string_view value = header.second ? std::string_view(*header.second) : "";
    const auto* standard = std::find_if(std::begin(kMqttProperties), std::end(kMqttProperties),
                                        [&](const auto& each) { return each.first == header.first; });
    const std::uint64_t bit = standard == std::end(kMqttProperties) ? 0 : 1u << static_cast<int>(standard->second);
    if (bit == 0 || (written & bit) || (header.first == kReplyTo && !mqtt::valid_topic_name(value)))
      to.user(header.first, value);
    else if (to.text(standard->second, value))
      written |= bit;
  }
}

mqtt::DecodeLimits mqtt_limits(const Endpoint& endpoint) {
  return {static_cast<std::uint32_t>(std::min<std::size_t>(endpoint.most_message_bytes, mqtt::max_packet_bytes)), 65535,
          65535, 0};
}

}  // namespace

MqttClient::MqttClient(const Endpoint& endpoint, const MqttSession& session)
    : socket_(endpoint),
      level_(session.level),
      decoder_(level_, mqtt_limits(endpoint)),
      window_(session.in_flight),
      keep_alive_ms_(std::int64_t{session.keep_alive_s} * 1000) {
  // No Maximum Packet Size: the broker would throw away what is larger, and nobody would know.
  mqtt::PropertyWriter properties;
  properties.number(PropertyId::session_expiry_interval, session.expiry_s);
  properties.number(PropertyId::receive_maximum, session.in_flight);
  mqtt::Connect connect;
  connect.level = level_;
  connect.clean_start = session.expiry_s == 0;
  connect.keep_alive_s = session.keep_alive_s;
  connect.client_id = checked_text(session.client_id);
  connect.properties.block = properties.view();
  if (!endpoint.user.empty()) {
    connect.user_name = checked_text(endpoint.user);
    connect.password = checked_text(endpoint.password);
  }
  mqtt::encode(socket_.outbox(), connect);
  const mqtt::Packet answer = next_answer();
  const auto* connack = std::get_if<mqtt::Connack>(&answer);
  if (!connack) socket_.fail("the broker does not answer with CONNACK");
  const mqtt::Properties& granted = connack->properties;
  check(connack->reason, granted, "the connection is refused");
  window_ = std::min<std::size_t>(granted.receive_maximum, window_);
  most_packet_bytes_ = granted.maximum_packet_size;
  most_qos_ = granted.maximum_qos;
  is_session_present_ = connack->session_present;
  session_expiry_s_ =
      granted.has(PropertyId::session_expiry_interval) ? granted.session_expiry_interval_s : session.expiry_s;
  if (granted.has(PropertyId::server_keep_alive)) keep_alive_ms_ = std::int64_t{granted.server_keep_alive_s} * 1000;
}

void MqttClient::check(ReasonCode reason, const mqtt::Properties& properties, const std::string& what) const {
  if (mqtt::is_failure(reason)) socket_.fail(sentence_of(reason, properties, what));
}

const std::string& MqttClient::checked_text(const std::string& text) const {
  if (text.size() > UINT16_MAX) socket_.fail("a name must be at most 65535 bytes in MQTT", Trouble::mistake);
  return text;
}

bool MqttClient::decode(mqtt::Packet& packet) {
  const auto step = decoder_.next(socket_.received(), packet);
  if (step.status == mqtt::Decoder::Status::need_more) return false;
  if (step.status == mqtt::Decoder::Status::too_large) socket_.fail("the broker's packet is too large");
  if (step.status != mqtt::Decoder::Status::packet)
    socket_.fail("the broker's packet: " + mqtt::describe(decoder_.error()));
  socket_.take(step.bytes);
  if (const auto* end = std::get_if<mqtt::Disconnect>(&packet))
    socket_.fail(sentence_of(end->reason, end->properties, "disconnected"));
  return true;
}

bool MqttClient::take_delivery(const mqtt::Packet& packet) {
  if (const auto* released = std::get_if<mqtt::Pubrel>(&packet))
    return mqtt::encode_acknowledgement(socket_.outbox(), level_, mqtt::PacketType::pubcomp, released->packet_id), true;
  const auto* message = std::get_if<mqtt::Publish>(&packet);
  if (!message) return false;
  Record record{std::string(message->topic), {}, std::string(message->payload)};
  record.more = {{"qos", static_cast<std::int32_t>(message->qos)}, {"retained", message->retain}};
  for (const mqtt::Property& property : message->properties.all()) {
    if (property.id == PropertyId::user_property) record.headers.emplace_back(property.name, property.text);
    for (const auto& [name, id] : kMqttProperties)
      if (property.id == id) record.headers.emplace_back(name, property.text);
  }
  inbox_bytes_ += sizeof(Delivery) * (2 + record.headers.size()) + message->topic.size() + message->payload.size() +
                  message->properties.block.size();
  inbox_.push_back({std::move(record), message->packet_id, message->qos});
  return true;
}

mqtt::Packet MqttClient::next_answer() {
  for (mqtt::Packet packet;; socket_.receive_more()) {
    while (decode(packet))
      if (!take_delivery(packet)) return packet;
    if (inbox_bytes_ > kMostEarlyBytes) socket_.fail("the broker keeps sending messages instead of a response");
  }
}

std::optional<std::string> MqttClient::write_publish(const Record& record, mqtt::Publish message) {
  if (const auto fault = mqtt::check_topic_name(record.topic, UINT16_MAX); fault != mqtt::TopicFault::none)
    return "'" + record.topic.substr(0, 200) + "' is not a valid MQTT topic: " + std::string(mqtt::to_string(fault));
  mqtt::PropertyWriter properties;
  if (level_ == mqtt::ProtocolLevel::v5) write_headers(properties, record);
  message.topic = record.topic;
  if (record.value) message.payload = *record.value;
  message.properties.block = properties.view();
  const std::size_t rest = 4 + record.topic.size() + mqtt::property_block_bytes(properties.size());
  if (mqtt::packet_bytes(rest + message.payload.size()) > most_packet_bytes_)
    return "too large: the broker takes packets of " + std::to_string(most_packet_bytes_) + " bytes";
  mqtt::encode(socket_.outbox(), level_, message);
  return std::nullopt;
}

void MqttClient::take_publish_answer() {
  auto& open = sending_.open;
  const auto settle = [&](const auto* answer, bool is_last) {
    const auto found = answer ? open.find(answer->packet_id.value) : open.end();
    if (found == open.end()) return false;
    if (mqtt::is_failure(answer->reason))
      sending_.refuse(found->second, {.reason = sentence_of(answer->reason, answer->properties, "refused"),
                                      .is_for_now = !is_for_good(answer->reason)});
    if (is_last || mqtt::is_failure(answer->reason))
      open.erase(found);
    else
      mqtt::encode_acknowledgement(socket_.outbox(), level_, mqtt::PacketType::pubrel, answer->packet_id);
    return true;
  };
  const mqtt::Packet answer = next_answer();
  if (!settle(std::get_if<mqtt::Puback>(&answer), true) && !settle(std::get_if<mqtt::Pubrec>(&answer), false) &&
      !settle(std::get_if<mqtt::Pubcomp>(&answer), true))
    socket_.fail("the broker sent an unexpected response");
}

Refusals MqttClient::publish(const Records& records, std::uint8_t qos, bool retain) {
  sending_ = Sending{records.size()};
  if (qos > most_qos_) socket_.fail("the broker has no QoS above " + std::to_string(most_qos_));
  mqtt::Publish model;
  model.qos = static_cast<mqtt::QoS>(qos);
  model.retain = retain;
  for (std::size_t place = 0; place < sending_.end; ++place) {
    const auto id = static_cast<std::uint16_t>(qos == 0 ? 0 : place % UINT16_MAX + 1);
    while (sending_.open.size() >= window_ || sending_.open.contains(id)) take_publish_answer();
    if (place >= sending_.end) break;
    model.packet_id = PacketId(id);
    if (auto reason = write_publish(records[place], model))
      sending_.refuse(place, {std::move(*reason)});
    else if (qos != 0)
      sending_.await_answer(id, place);
  }
  while (sending_.awaits_answers()) take_publish_answer();
  if (qos != 0) return std::move(sending_.refusals);
  mqtt::encode_pingreq(socket_.outbox());
  if (!std::holds_alternative<mqtt::Pingresp>(next_answer())) socket_.fail("the broker does not answer with PINGRESP");
  return std::move(sending_.refusals);
}

void MqttClient::check_usable() {
  if (socket_.receive_within(0)) socket_.fail("the broker has ended the connection", Trouble::away);
}

void MqttClient::change_subscriptions(std::span<const std::string> filters, std::uint8_t qos,
                                      std::span<const std::string> others) {
  mqtt::SubscriptionOptions options{static_cast<mqtt::QoS>(qos)};
  if (level_ == mqtt::ProtocolLevel::v5) options.retain_handling = mqtt::RetainHandling::send_if_new;
  ByteWriter lines;
  for (const std::string& filter : filters) mqtt::append_request(lines, checked_text(filter), options);
  mqtt::encode(socket_.outbox(), level_,
               mqtt::Subscribe{PacketId(1), {lines.view(), static_cast<std::uint32_t>(filters.size()), 65535}, {}});
  asked_filters_.assign(filters.begin(), filters.end());
  awaited_ = others.empty() ? 1 : 2;
  if (others.empty()) return;
  lines.truncate(0);
  for (const std::string& filter : others) mqtt::append_request(lines, checked_text(filter));
  mqtt::encode(socket_.outbox(), level_,
               mqtt::Unsubscribe{PacketId(2), {lines.view(), static_cast<std::uint32_t>(others.size()), 65535}, {}});
}

void MqttClient::take_subscription_answer(const mqtt::Packet& packet) {
  const auto* suback = std::get_if<mqtt::Suback>(&packet);
  if (awaited_ == 0 || !(suback || std::holds_alternative<mqtt::Unsuback>(packet))) return;
  --awaited_;
  if (!suback) return;
  if (suback->reasons.size() != asked_filters_.size()) socket_.fail("the broker's SUBACK is for other filters");
  for (std::size_t i = 0; i < asked_filters_.size(); ++i) {
    check(suback->reasons[i], suback->properties, "'" + asked_filters_[i] + "' is refused");
    granted_qos_ = std::min(granted_qos_.value_or(2), static_cast<std::uint8_t>(suback->reasons[i]));
  }
}

void MqttClient::subscribe(std::span<const std::string> filters, std::uint8_t qos) {
  for (change_subscriptions(filters, qos, {}); awaited_ > 0;) take_subscription_answer(next_answer());
}

void MqttClient::receive(std::int64_t wait_ms, const TakeRecord& take) {
  if (socket_.is_ping_due(keep_alive_ms_ == 0 ? INT64_MAX : keep_alive_ms_ / 4)) mqtt::encode_pingreq(socket_.outbox());
  // What has come until now, and no more: who sends without a pause would keep us here.
  for (bool has_read = false, wants_more = true; wants_more;) {
    if (mqtt::Packet packet; inbox_.empty()) {
      if (!decode(packet)) {
        if (std::exchange(has_read, true) || !socket_.receive_within(wait_ms)) return;
      } else if (!take_delivery(packet)) {
        take_subscription_answer(packet);
      }
      continue;
    }
    Delivery& next = inbox_.front();
    if (next.qos != mqtt::QoS::at_most_once) unacknowledged_.emplace_back(next.packet_id, next.qos);
    wants_more = take(next.record);
    inbox_.pop_front();
    inbox_bytes_ = 0;
    wait_ms = 0;
  }
}

void MqttClient::acknowledge() {
  for (const auto& [id, qos] : std::exchange(unacknowledged_, {}))
    mqtt::encode_acknowledgement(socket_.outbox(), level_,
                                 qos == mqtt::QoS::at_least_once ? mqtt::PacketType::puback : mqtt::PacketType::pubrec,
                                 id);
  socket_.flush();
}

void MqttClient::disconnect() {
  mqtt::encode(socket_.outbox(), level_, mqtt::Disconnect{});
  socket_.flush();
}

}  // namespace braid::clients
