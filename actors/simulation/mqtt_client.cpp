// Braid, Apache-2.0.
//
// MQTT 5 with a session that never expires. One that asks for what is retained keeps none, and subscribes again and
// again. One whose messages are wills connects with each, and breaks the connection off for the next.
#include "actors/simulation/client.hpp"
#include "actors/simulation/login.hpp"
#include "codecs/mqtt/decoder.hpp"
#include "codecs/mqtt/encoder.hpp"

namespace braid::simulation {
namespace {

class MqttClient final : public Client {
 public:
  using Client::Client;

 private:
  static constexpr auto kLevel = mqtt::ProtocolLevel::v5;

  bool asks_for_retained() const { return plan.retain && !plan.publishes; }
  bool keeps_session() const { return !plan.clean && !asks_for_retained(); }
  template <class Packet>
  void send(const Packet& packet) {
    ByteWriter out;
    mqtt::encode(out, kLevel, mqtt::Packet(packet));
    write(out.finish());
  }

  void on_connected() override {
    decoder_ = {kLevel, {}};
    mqtt::PropertyWriter properties;
    if (keeps_session()) properties.number(mqtt::PropertyId::session_expiry_interval, UINT32_MAX);
    mqtt::Connect connect;
    connect.client_id = plan.name;
    connect.clean_start = !keeps_session();
    connect.keep_alive_s = 10;
    const std::string password = password_of(plan);
    if (stage_.scenario.has_login) {
      connect.user_name = plan.name;
      connect.password = password;
    }
    connect.properties.block = properties.view();
    has_will_ = plan.will && !unanswered_.empty();
    const std::string last_words = has_will_ ? note_sent(unanswered_.begin()->second) : "";
    if (has_will_) connect.will = {plan.address, last_words, static_cast<mqtt::QoS>(plan.qos), plan.retain, {}};
    send(connect);
  }
  void forget_connection() override { is_accepted_ = is_subscribing_ = has_will_ = false; }
  void keep_alive() override {
    if (!is_accepted_) return;
    if (has_will_ && stage_.is_healed) return hang_up("for its last will");
    send(mqtt::Pingreq{});
    if (asks_for_retained() && !is_subscribing_) subscribe();
  }
  bool is_busy() const override { return !released_.empty() || has_will_; }

  bool take_frame(ReceiveBuffer& received) override {
    mqtt::Packet packet;
    const Bytes held = received.shared();
    const auto step = decoder_.next(held.view(), packet);
    if (step.status == mqtt::Decoder::Status::need_more) return false;
    if (step.status != mqtt::Decoder::Status::packet)
      return hang_up_on_nonsense(mqtt::describe(decoder_.error())), false;
    received.skip(step.bytes);
    std::visit([this](const auto& each) { take(each); }, packet);
    return true;
  }

  void take(const auto&) {}
  void take(const mqtt::Disconnect& end) { lose_connection(mqtt::describe({end.reason, "DISCONNECT"})); }
  void take(const mqtt::Connack& answer) {
    if (mqtt::is_failure(answer.reason)) return lose_connection(mqtt::describe({answer.reason, "CONNACK"}));
    record({.kind = Event::Kind::connected, .node = dialled()});
    if (std::exchange(has_session_, keeps_session()) && !answer.session_present)
      stage_.checker.violate("forgotten", plan.name + " has no session any more");
    is_accepted_ = true;
    if (has_will_) note_answer(unanswered_.begin()->first, {Event::Kind::acknowledged});
    receive_maximum_ = answer.properties.receive_maximum;
    sent_through_ = 0;
    in_flight_ = 0;
    if (!plan.publishes && (!is_ready() || !answer.session_present || plan.denial != Denial::none)) subscribe();
    for (const std::uint16_t id : released_) send(mqtt::Pubrel{PacketId(id), {}, {}});
    send_waiting();
  }

  // -- publishing

  void send_waiting() override {
    if (plan.will) return is_accepted_ && !unanswered_.empty() ? hang_up("for its next will") : void();
    while (is_accepted_ && in_flight_ + released_.size() < receive_maximum_) {
      const auto next = unanswered_.upper_bound(sent_through_);
      if (next == unanswered_.end()) return;
      sent_through_ = next->first;
      mqtt::Publish publish;
      publish.duplicate = next->second.was_sent;
      const std::string payload = note_sent(next->second);
      publish.topic = plan.address;
      publish.payload = payload;
      publish.qos = static_cast<mqtt::QoS>(plan.qos);
      publish.retain = plan.retain;
      if (plan.qos > 0) publish.packet_id = identifier_of(sent_through_);
      send(publish);
      if (plan.qos > 0) {
        ++in_flight_;
      } else {
        unanswered_.erase(next);
        note_served();
      }
    }
  }
  /// The lowest that is free: a broker that remembers one for too long shows it soonest.
  PacketId identifier_of(std::int64_t number) {
    for (const auto& [id, its] : numbers_)
      if (its == number) return PacketId(id);
    std::uint16_t id = 1;
    while (numbers_.contains(id) || std::ranges::count(released_, id) != 0) ++id;
    numbers_[id] = number;
    return PacketId(id);
  }
  void take_answer(PacketId id, mqtt::ReasonCode reason) {
    const auto flight = numbers_.extract(id.value);
    if (!flight) return hang_up_on_nonsense("an answer to no PUBLISH");
    --in_flight_;
    note_answer(flight.mapped(), mqtt::is_failure(reason)
                                     ? Event{.kind = Event::Kind::refused, .text = mqtt::describe({reason, "PUBLISH"})}
                                     : Event{Event::Kind::acknowledged});
    send_waiting();
  }
  void take(const mqtt::Puback& answer) { take_answer(answer.packet_id, answer.reason); }
  void take(const mqtt::Pubrec& answer) {
    if (!mqtt::is_failure(answer.reason)) {
      released_.push_back(answer.packet_id.value);
      send(mqtt::Pubrel{answer.packet_id, {}, {}});
    }
    take_answer(answer.packet_id, answer.reason);
  }
  void take(const mqtt::Pubcomp& answer) {
    std::erase(released_, answer.packet_id.value);
    send_waiting();
  }

  // -- subscribing

  void subscribe() {
    is_subscribing_ = true;
    // Before the answer: what is acknowledged from here on need not be what is retained.
    if (asks_for_retained()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    ByteWriter line;
    mqtt::append_request(line, plan.address, {static_cast<mqtt::QoS>(plan.qos)});
    send(mqtt::Subscribe{PacketId(1), {line.view(), 1, mqtt::default_max_topic_levels}, {}});
  }
  void take(const mqtt::Suback& answer) {
    if (mqtt::is_failure(answer.reasons[0])) return hang_up(mqtt::describe({answer.reasons[0], "SUBACK"}));
    // As a node without a majority answers, which has nothing that is retained.
    if (static_cast<std::int64_t>(answer.reasons[0]) < plan.qos) return hang_up("less is granted than it needs");
    if (!asks_for_retained()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    is_subscribing_ = false;
    note_subscribed();
  }
  void take(const mqtt::Publish& message) {
    const bool is_once = message.qos == mqtt::QoS::exactly_once;
    const bool is_new = !is_once || asks_for_retained() || unreleased_.insert(message.packet_id.value).second;
    if (is_new && (message.retain || !asks_for_retained()))
      note_received({.kind = asks_for_retained() ? Event::Kind::retained : Event::Kind::received,
                     .to = std::string(message.topic),
                     .is_again = message.duplicate},
                    message.payload);
    if (is_once) send(mqtt::Pubrec{message.packet_id, {}, {}});
    if (message.qos == mqtt::QoS::at_least_once) send(mqtt::Puback{message.packet_id, {}, {}});
  }
  void take(const mqtt::Pubrel& release) {
    unreleased_.erase(release.packet_id.value);
    send(mqtt::Pubcomp{release.packet_id, {}, {}});
  }

  mqtt::Decoder decoder_;
  bool is_accepted_ = false, is_subscribing_ = false, has_session_ = false, has_will_ = false;
  std::size_t receive_maximum_ = 0, in_flight_ = 0;
  std::int64_t sent_through_ = 0;                  ///< on this connection
  std::map<std::uint16_t, std::int64_t> numbers_;  ///< of what is unanswered, by packet identifier
  std::vector<std::uint16_t> released_;            ///< PUBREL was sent, in this order
  std::set<std::uint16_t> unreleased_;             ///< received at QoS 2
};

}  // namespace

std::unique_ptr<Client> make_mqtt_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<MqttClient>(stage, plan, port);
}

}  // namespace braid::simulation
