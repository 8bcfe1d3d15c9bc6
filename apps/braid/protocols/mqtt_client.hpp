// Braid, Apache-2.0.
//
// As much of a client of MQTT 5 as the commands need: it either publishes or subscribes, and keeps no session.
#pragma once

#include "apps/braid/protocols/record.hpp"
#include "apps/braid/protocols/socket.hpp"
#include "codecs/mqtt/decoder.hpp"

namespace braid::cli {

class MqttClient {
 public:
  /// An empty `client_id`: the broker chooses one.
  MqttClient(const Endpoint& endpoint, const std::string& client_id);

  /// Returns when all are acknowledged; at QoS 0, when the broker has read them.
  void publish(const Records& records, std::uint8_t qos, bool retain);
  /// What comes before the answer is kept for `receive`.
  void subscribe(std::span<const std::string> filters, std::uint8_t qos);
  /// What has come; waits so long for the first.
  void receive(std::int64_t wait_ms, const TakeRecord& take);
  void disconnect();

 private:
  /// False when no whole packet is there. Its views are good until more is waited for.
  bool decode(mqtt::Packet& packet);
  /// The next one that is no message, nor a step of one.
  mqtt::Packet next_answer();
  bool take_delivery(const mqtt::Packet& packet);
  void flush();

  Socket socket_;
  mqtt::Decoder decoder_;
  ByteWriter outbox_;
  Records inbox_;
  std::size_t window_ = 0;
  std::int64_t keep_alive_us_ = 0, sent_us_ = 0;
};

}  // namespace braid::cli
