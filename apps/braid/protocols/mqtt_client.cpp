// Braid, Apache-2.0.
#include "apps/braid/protocols/mqtt_client.hpp"

#include "codecs/mqtt/encoder.hpp"

namespace braid::cli {
namespace {

constexpr auto mqtt_5 = mqtt::ProtocolLevel::v5;
constexpr mqtt::DecodeLimits all_of_mqtt{mqtt::max_packet_bytes, 65535, 65535, 0};

void check_mqtt(mqtt::ReasonCode reason, const mqtt::Properties& properties, const std::string& what) {
  if (static_cast<std::uint8_t>(reason) < 0x80) return;
  fail(mqtt::describe({reason, what}) + (properties.has(mqtt::PropertyId::reason_string)
                                             ? ": " + std::string(*properties.text(mqtt::PropertyId::reason_string))
                                             : ""));
}

const std::string& mqtt_text(const std::string& text) {
  if (text.size() > UINT16_MAX) fail_usage("MQTT has no room for a name of more than 65535 bytes");
  return text;
}

}  // namespace

MqttClient::MqttClient(const Endpoint& endpoint, const std::string& client_id)
    : socket_(endpoint), decoder_(mqtt_5, all_of_mqtt) {
  const std::string password = from_environment("BRAID_PASSWORD");
  mqtt::Connect connect;
  connect.client_id = mqtt_text(client_id);
  if (!endpoint.place.user.empty()) {
    connect.user_name = mqtt_text(endpoint.place.user);
    connect.password = mqtt_text(password);
  }
  mqtt::encode(outbox_, connect);
  const mqtt::Packet answer = next_answer();
  const auto* connack = std::get_if<mqtt::Connack>(&answer);
  if (!connack) fail("the broker does not answer with CONNACK");
  check_mqtt(connack->reason, connack->properties, "the connection is refused");
  window_ = std::min<std::size_t>(connack->properties.receive_maximum, 4096);
  keep_alive_us_ = std::int64_t{connack->properties.server_keep_alive_s} * 1'000'000;
}

void MqttClient::flush() {
  if (outbox_.size() == 0) return;
  socket_.send(outbox_.view());
  outbox_.truncate(0);
  sent_us_ = monotonic_us();
}

bool MqttClient::decode(mqtt::Packet& packet) {
  const auto step = decoder_.next(socket_.received(), packet);
  if (step.status == mqtt::Decoder::Status::need_more) return false;
  if (step.status != mqtt::Decoder::Status::packet) fail("the broker's packet: " + mqtt::describe(decoder_.error()));
  socket_.take(step.bytes);
  if (const auto* end = std::get_if<mqtt::Disconnect>(&packet))
    check_mqtt(end->reason, end->properties, "disconnected");
  return true;
}

bool MqttClient::take_delivery(const mqtt::Packet& packet) {
  if (const auto* released = std::get_if<mqtt::Pubrel>(&packet))
    return mqtt::encode_acknowledgement(outbox_, mqtt_5, mqtt::PacketType::pubcomp, released->packet_id), true;
  const auto* message = std::get_if<mqtt::Publish>(&packet);
  if (!message) return false;
  Record& record = inbox_.emplace_back(Record{std::string(message->topic), {}, std::string(message->payload)});
  record.more = {{"qos", static_cast<std::int32_t>(message->qos)}, {"retained", message->retain}};
  for (const mqtt::Property& property : message->properties.all())
    if (property.id == mqtt::PropertyId::user_property) record.headers.emplace_back(property.name, property.text);
  if (const auto qos = static_cast<int>(message->qos); qos != 0)
    mqtt::encode_acknowledgement(outbox_, mqtt_5, qos == 1 ? mqtt::PacketType::puback : mqtt::PacketType::pubrec,
                                 message->packet_id);
  return true;
}

mqtt::Packet MqttClient::next_answer() {
  for (mqtt::Packet packet;;) {
    while (decode(packet))
      if (!take_delivery(packet)) return packet;
    flush();
    socket_.receive_more();
  }
}

void MqttClient::publish(const Records& records, std::uint8_t qos, bool retain) {
  for (std::size_t sent = 0; sent < records.size();) {
    std::uint16_t open = 0;
    for (; sent < records.size() && open < window_; ++sent) {
      const Record& record = records[sent];
      mqtt::PropertyWriter properties;
      for (const auto& [name, value] : record.headers)
        if (!properties.user(name, value.value_or(""))) fail_usage("--header: MQTT has only texts in UTF-8");
      mqtt::Publish message;
      message.topic = mqtt_text(record.topic);
      message.payload = *record.value;
      message.packet_id = PacketId(qos == 0 ? std::uint16_t{0} : ++open);
      message.qos = static_cast<mqtt::QoS>(qos);
      message.retain = retain;
      message.properties.block = properties.view();
      mqtt::encode(outbox_, mqtt_5, message);
    }
    if (qos == 0) mqtt::encode_pingreq(outbox_), open = 1;
    while (open > 0) {
      const mqtt::Packet answer = next_answer();
      if (const auto* taken = std::get_if<mqtt::Puback>(&answer))
        check_mqtt(taken->reason, taken->properties, "refused");
      if (const auto* received = std::get_if<mqtt::Pubrec>(&answer)) {
        check_mqtt(received->reason, received->properties, "refused");
        mqtt::encode_acknowledgement(outbox_, mqtt_5, mqtt::PacketType::pubrel, received->packet_id);
      } else {
        --open;
      }
    }
  }
}

void MqttClient::subscribe(std::span<const std::string> filters, std::uint8_t qos) {
  ByteWriter lines;
  for (const std::string& filter : filters)
    mqtt::append_request(lines, mqtt_text(filter), {static_cast<mqtt::QoS>(qos)});
  mqtt::encode(outbox_, mqtt_5,
               mqtt::Subscribe{PacketId(1), {lines.view(), static_cast<std::uint32_t>(filters.size()), 65535}, {}});
  const mqtt::Packet answer = next_answer();
  const auto* suback = std::get_if<mqtt::Suback>(&answer);
  if (!suback || suback->reasons.size() != filters.size()) fail("the broker does not answer with SUBACK");
  for (std::size_t i = 0; i < filters.size(); ++i)
    check_mqtt(suback->reasons[i], suback->properties, "'" + filters[i] + "' is refused");
}

void MqttClient::receive(std::int64_t wait_ms, const TakeRecord& take) {
  if (keep_alive_us_ != 0 && monotonic_us() - sent_us_ > keep_alive_us_ / 4) mqtt::encode_pingreq(outbox_);
  const auto decode_all = [this] {
    for (mqtt::Packet packet; decode(packet);) take_delivery(packet);
    flush();
  };
  decode_all();
  if (inbox_.empty() && socket_.receive_within(wait_ms)) decode_all();
  for (const Record& record : std::exchange(inbox_, {}))
    if (!take(record)) return;
}

void MqttClient::disconnect() {
  mqtt::encode(outbox_, mqtt_5, mqtt::Disconnect{});
  flush();
}

}  // namespace braid::cli
