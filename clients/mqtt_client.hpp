// Braid, Apache-2.0.
//
// As much of a client of MQTT 3.1.1 and 5 as commands and connectors need: it either publishes or subscribes. Of a
// session it keeps nothing itself: what is not acknowledged comes again.
#pragma once

#include <deque>

#include "clients/record.hpp"
#include "clients/socket.hpp"
#include "codecs/mqtt/decoder.hpp"

namespace braid::clients {

struct MqttSession {
  std::string client_id = {};  ///< empty: the broker chooses one
  mqtt::ProtocolLevel level = mqtt::ProtocolLevel::v5;
  std::uint32_t expiry_s = 0;  ///< 0: a clean one, which ends with the connection
  std::uint16_t keep_alive_s = 0;
  std::uint16_t in_flight = 4096;  ///< in either direction, unless the broker wants fewer
};

class MqttClient {
 public:
  explicit MqttClient(const Endpoint& endpoint, const MqttSession& session = {});

  /// Returns when all are acknowledged; at QoS 0, when the broker has read them.
  [[nodiscard]] Refusals publish(const Records& records, std::uint8_t qos, bool retain);
  /// How far that has come, when it has failed.
  const Sending& sending() const { return sending_; }
  /// Of a publisher that was idle: fails if the broker has ended the connection.
  void check_usable();

  /// What comes before the answer is kept for `receive`.
  void subscribe(std::span<const std::string> filters, std::uint8_t qos);
  /// The same without waiting, since a lasting session may have much to send first; and the end of `others`.
  void change_subscriptions(std::span<const std::string> filters, std::uint8_t qos,
                            std::span<const std::string> others);
  /// The lowest, once `receive` has met all answers to that.
  std::optional<std::uint8_t> granted_qos() const { return awaited_ == 0 ? granted_qos_ : std::nullopt; }
  /// What has come; waits so long for the first.
  void receive(std::int64_t wait_ms, const TakeRecord& take);
  /// All that `receive` has handed out.
  void acknowledge();
  void disconnect();

  /// Whether the broker still had the session, and how long it will keep it.
  bool is_session_present() const { return is_session_present_; }
  std::uint32_t session_expiry_s() const { return session_expiry_s_; }

 private:
  struct Delivery {
    Record record;
    PacketId packet_id;
    mqtt::QoS qos;
  };
  /// False when no whole packet is there. Its views are good until more is waited for.
  bool decode(mqtt::Packet& packet);
  /// The next one that is no message, nor a step of one.
  mqtt::Packet next_answer();
  bool take_delivery(const mqtt::Packet& packet);
  void take_subscription_answer(const mqtt::Packet& packet);
  /// Or why it cannot be sent.
  std::optional<std::string> write_publish(const Record& record, mqtt::Publish message);
  void take_publish_answer();
  void check(mqtt::ReasonCode reason, const mqtt::Properties& properties, const std::string& what) const;
  const std::string& checked_text(const std::string& text) const;

  Socket socket_;
  const mqtt::ProtocolLevel level_;
  mqtt::Decoder decoder_;
  Sending sending_{0};  ///< by packet identifier
  std::deque<Delivery> inbox_;
  std::size_t inbox_bytes_ = 0;
  std::vector<std::pair<PacketId, mqtt::QoS>> unacknowledged_;
  std::size_t window_, most_packet_bytes_ = 0;
  std::int64_t keep_alive_ms_;
  std::uint8_t most_qos_ = 2;
  bool is_session_present_ = false;
  std::uint32_t session_expiry_s_ = 0;
  std::vector<std::string> asked_filters_;
  std::size_t awaited_ = 0;  ///< SUBACK and UNSUBACKs
  std::optional<std::uint8_t> granted_qos_;
};

}  // namespace braid::clients
