// Braid, Apache-2.0.
#include "actors/mqtt_bridge/side.hpp"

#include <algorithm>
#include <cassert>

#include "model/receive_buffer.hpp"

namespace braid::mqtt {
namespace {

constexpr std::size_t kMostUnsentBytes = 1u << 20;
constexpr std::uint16_t kMostInFlight = 256;
constexpr std::uint32_t kAnswerWithinS = 10, kLongestAskPauseS = 60;
/// Above those of publishes.
constexpr PacketId kSubscribeId{UINT16_MAX};

}  // namespace

template <class Encode>
void BridgeSide::send(std::size_t bytes, Encode encode) {
  ByteWriter out(bytes);
  encode(out);
  stream_->write(out.finish());
}

BridgeSide::BridgeSide(std::unique_ptr<Stream> stream, const Connect& connect, Callbacks callbacks)
    : stream_(std::move(stream)),
      callbacks_(std::move(callbacks)),
      level_(connect.level),
      // One that is too large for the other side has to be read, or it would come again for ever.
      decoder_(
          level_,
          {.max_packet_bytes = max_packet_bytes, .max_topic_levels = UINT16_MAX, .max_user_properties = UINT16_MAX}),
      keep_alive_s_(connect.keep_alive_s) {
  stream_->set_marks(kMostUnsentBytes / 4, kMostUnsentBytes);
  stream_->start(*this);
  send(128, [&](ByteWriter& out) { encode(out, connect); });
}

void BridgeSide::on_read(ReceiveBuffer& received) {
  silent_s_ = 0;
  for (Packet packet; !is_paused_;) {
    const auto step = decoder_.next(received.readable(), packet);
    if (step.status == Decoder::Status::need_more) return received.want(step.bytes);
    if (step.status != Decoder::Status::packet) return callbacks_.failed(describe(decoder_.error()));
    if (const auto* connack = std::get_if<Connack>(&packet)) note_accepted(*connack);
    is_paused_ = !callbacks_.take(packet);
    is_paused_ ? stream_->pause_reading() : received.skip(step.bytes);
  }
}

void BridgeSide::note_accepted(const Connack& connack) {
  is_accepted_ = !is_failure(connack.reason);
  takes_ = connack.properties;
  takes_.block = {};
  takes_.receive_maximum = std::min(takes_.receive_maximum, kMostInFlight);
  if (takes_.server_keep_alive_s != 0) keep_alive_s_ = takes_.server_keep_alive_s;  // [MQTT-3.2.2-21]
}

void BridgeSide::read_on() {
  if (std::exchange(is_paused_, false)) stream_->resume_reading();
}

bool BridgeSide::keep_alive(const BridgeSide* other) {
  if (is_accepted_ && ++since_ping_s_ >= keep_alive_s_ / 2) {
    since_ping_s_ = 0;
    send(2, encode_pingreq);
  }
  if (ask_in_s_ != 0 && --ask_in_s_ == 0 && !ungranted_.empty()) ask_for_ungranted();
  const bool is_excused = is_paused_ && !(other && other->is_paused_);
  return is_excused || ++silent_s_ <= (is_accepted_ ? keep_alive_s_ + keep_alive_s_ / 2 : kAnswerWithinS);
}

void BridgeSide::subscribe(const BridgedNames& names) {
  ungranted_ = names.lines();
  ask_for_ungranted();
}

bool BridgeSide::note_subscribed(const Suback& suback) {
  std::vector<BridgedNames::Line> refused;
  for (std::size_t i = 0; i < std::min(ungranted_.size(), suback.reasons.size()); ++i)
    if (is_failure(suback.reasons[i])) refused.push_back(std::move(ungranted_[i]));
  ungranted_ = std::move(refused);
  const bool is_first = ask_pause_s_ == 0;
  ask_in_s_ = ask_pause_s_ = std::clamp<std::uint32_t>(2 * ask_pause_s_, 1, kLongestAskPauseS);
  return is_first;
}

void BridgeSide::ask_for_ungranted() {
  ByteWriter lines(256);
  for (const BridgedNames::Line& line : ungranted_) {
    SubscriptionOptions options{QoS{line.qos}};
    if (level_ == ProtocolLevel::v5)
      options = {QoS{line.qos}, !is_shared(line.filter), true, RetainHandling::send_if_new};
    append_request(lines, line.filter, options);
  }
  const auto count = static_cast<std::uint32_t>(ungranted_.size());
  const Subscribe packet{kSubscribeId, {lines.view(), count, UINT16_MAX}, {}};
  send(lines.size() + 16, [&](ByteWriter& out) { encode(out, level_, packet); });
}

void BridgeSide::subscribe_to_note(std::string_view filter) {
  ByteWriter line(filter.size() + 3);
  append_request(line, filter, SubscriptionOptions{QoS::at_most_once});
  const Subscribe packet{next_id(), {line.view(), 1, UINT16_MAX}, {}};
  send(line.size() + 16, [&](ByteWriter& out) { encode(out, level_, packet); });
}

void BridgeSide::unsubscribe(std::string_view filter) {
  ByteWriter line(filter.size() + 2);
  append_request(line, filter);
  const Unsubscribe packet{next_id(), {line.view(), 1, UINT16_MAX}, {}};
  send(line.size() + 16, [&](ByteWriter& out) { encode(out, level_, packet); });
}

bool BridgeSide::is_about_names(const Suback& suback) {
  return suback.packet_id == kSubscribeId;
}

PacketId BridgeSide::next_id() {
  return PacketId(last_id_ = static_cast<std::uint16_t>(last_id_ % (kSubscribeId.value - 1) + 1));
}

bool BridgeSide::has_room(QoS qos) const {
  return is_accepted_ && (qos == QoS::at_most_once || in_flight_.size() < window()) &&
         stream_->unsent_bytes() <= kMostUnsentBytes;
}

bool BridgeSide::publish(std::string_view name, const Publish& message, PacketId source) {
  assert((message.qos == QoS::at_most_once || in_flight_.size() < window()) && "the broker's window is kept");
  OutboundPublish packet;
  packet.topic = name;
  packet.payload_bytes = message.payload.size();
  packet.qos = std::min(message.qos, QoS{takes_.maximum_qos});
  packet.retain = message.retain && takes_.retain_available != 0;
  if (packet.qos != QoS::at_most_once) packet.packet_id = next_id();
  if (message.properties.has(PropertyId::message_expiry_interval))
    packet.message_expiry_interval_s = message.properties.message_expiry_interval_s;
  ByteWriter properties(message.properties.block.size());
  append_application_properties(properties, message.properties);
  packet.application_properties = properties.view();
  const std::size_t bytes = publish_bytes(level_, packet);
  if (bytes > takes_.maximum_packet_size) return false;
  send(bytes, [&](ByteWriter& out) {
    encode_publish_header(out, level_, packet);
    out.raw(message.payload);
  });
  if (source != PacketId(0)) in_flight_.push_back({packet.packet_id, source});
  return true;
}

bool BridgeSide::has_room_for_logged() const {
  return has_room(QoS::at_least_once) && in_flight_.size() <= window() / 2u;
}

bool BridgeSide::publish_logged(const std::optional<std::string>& name, const Publish& message) {
  const bool is_sent = name && publish(*name, message, PacketId(0));
  in_flight_.push_back({PacketId(is_sent && takes_.maximum_qos != 0 ? last_id_ : 0), PacketId(0)});
  return is_sent;
}

void BridgeSide::pass_over(PacketId source) {
  if (source != PacketId(0)) in_flight_.push_back({PacketId(0), source});
}

void BridgeSide::note_acknowledged(PacketId id) {
  for (std::size_t i = 0; i < in_flight_.size(); ++i)
    if (in_flight_[i].here == id) return void(in_flight_[i].here = PacketId(0));
}

std::optional<PacketId> BridgeSide::take_finished() {
  if (in_flight_.empty() || in_flight_.front().here != PacketId(0)) return std::nullopt;
  return in_flight_.pop_front().source;
}

void BridgeSide::acknowledge(PacketId id) {
  send(4, [&](ByteWriter& out) { encode_acknowledgement(out, level_, PacketType::puback, id); });
}

}  // namespace braid::mqtt
