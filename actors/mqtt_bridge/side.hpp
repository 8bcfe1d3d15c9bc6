// Braid, Apache-2.0.
//
// One of a bridge's two connections, as the client that it is there: it sends what it is told to, decodes what comes,
// keeps the connection alive, and knows what that broker takes.
#pragma once

#include <functional>
#include <memory>

#include "actors/mqtt_bridge/names.hpp"
#include "codecs/mqtt/decoder.hpp"
#include "codecs/mqtt/encoder.hpp"
#include "model/fifo.hpp"
#include "runtime/stream.hpp"

namespace braid::mqtt {

class BridgeSide final : private StreamHandler {
 public:
  /// None of them may destroy the side.
  struct Callbacks {
    std::function<bool(const Packet&)> take;  ///< false: not now; it is offered again behind `read_on`
    std::function<void()> has_room;
    std::function<void(std::string why)> failed;
  };

  BridgeSide(std::unique_ptr<Stream> stream, const Connect& connect, Callbacks callbacks);
  /// Without a DISCONNECT, so that its will is published.
  virtual ~BridgeSide() { stream_->close_and_forget(); }

  bool is_accepted() const { return is_accepted_; }
  std::uint16_t window() const { return takes_.receive_maximum; }
  void read_on();
  /// To be called every second. False when the broker has been silent for too long. One that is not read is excused,
  /// unless the other is not read either: then each may wait for what stands in the other's socket.
  bool keep_alive(const BridgeSide* other);

  void subscribe(const BridgedNames& names);
  /// Those that the next SUBACK is about.
  const std::vector<BridgedNames::Line>& ungranted() const { return ungranted_; }
  /// What is refused is asked for again, ever more seldom: no code says that a refusal is for good. True for the first.
  bool note_subscribed(const Suback& suback);
  /// Each is asked once, in a packet of its own; `is_about_names` is false of the answer.
  void subscribe_to_note(std::string_view filter);
  void unsubscribe(std::string_view filter);
  static bool is_about_names(const Suback& suback);
  /// Whether `publish` may be called. QoS 0 needs no place in the window: acknowledgements would wait behind it.
  bool has_room(QoS qos) const;
  /// As far as this broker takes its flags; false, and nothing is sent, when it is too large for it. `source` is its
  /// identifier where it came from, or 0.
  bool publish(std::string_view name, const Publish& message, PacketId source);
  /// One that is not sent is acknowledged in its turn all the same.
  void pass_over(PacketId source);
  /// A message from a log takes only half of the window, so that those from the other connection seldom wait.
  bool has_room_for_logged() const;
  /// Like `publish`, but `take_finished` returns the source 0 for the message, also if it is not sent.
  bool publish_logged(const std::optional<std::string>& name, const Publish& message);
  void note_acknowledged(PacketId id);
  /// The next source that may be acknowledged, in the order in which they came.
  std::optional<PacketId> take_finished();
  void acknowledge(PacketId id);

 private:
  void on_read(ReceiveBuffer& received) override;
  void on_drained() override { callbacks_.has_room(); }
  void on_closed(CloseReason reason) override { callbacks_.failed(reason.text()); }
  void note_accepted(const Connack& connack);
  void ask_for_ungranted();
  PacketId next_id();
  template <class Encode>
  void send(std::size_t bytes, Encode encode);

  struct InFlight {
    PacketId here, source;  ///< `here` is 0 once nothing is waited for
  };

  const std::unique_ptr<Stream> stream_;
  const Callbacks callbacks_;
  const ProtocolLevel level_;
  Decoder decoder_;
  Properties takes_;  ///< the numbers of its CONNACK
  Fifo<InFlight> in_flight_;
  std::vector<BridgedNames::Line> ungranted_;
  std::uint32_t ask_pause_s_ = 0, ask_in_s_ = 0;
  std::uint16_t last_id_ = 0;
  std::uint32_t keep_alive_s_, since_ping_s_ = 0, silent_s_ = 0;
  bool is_accepted_ = false, is_paused_ = false;
};

}  // namespace braid::mqtt
