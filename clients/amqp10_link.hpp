// Braid, Apache-2.0.
//
// As much of a client of AMQP 1.0 as connectors need: a connection with one session and one link, which sends or
// receives unsettled. A record's topic is the link's address, its key the subject.
#pragma once

#include "clients/record.hpp"
#include "clients/socket.hpp"
#include "codecs/amqp10/frames.hpp"

namespace braid::clients {

struct Amqp10Node {
  std::string container, hostname;  ///< ours, and theirs or their virtual host
  std::string address;
  std::string capability = {};  ///< "queue" or "topic", where an address does not say which it is
  std::uint32_t prefetch = 0;   ///< 0: it sends
};

class Amqp10Link {
 public:
  /// Logs in and begins the session. The link is attached by its first use, since that may make its node.
  Amqp10Link(const Endpoint& endpoint, Amqp10Node node);

  /// Durable; returns when all have their outcome.
  [[nodiscard]] Refusals send(const Records& records);
  /// How far that has come, when it has failed.
  const Sending& sending() const { return sending_; }
  /// Of a sender that was idle: fails if the broker has ended the link.
  void check_usable();

  /// What has come; waits so long for the first.
  void receive(std::int64_t wait_ms, const TakeRecord& take);
  /// Accepts all that `receive` has handed out.
  void acknowledge();
  /// Whether the source has shown that it keeps nothing for a detached receiver: it is a topic or a stream.
  bool is_subscription() const { return is_subscription_; }

 private:
  template <class Performative>
  void write(const Performative& performative, std::string_view payload = {});
  template <class Performative>
  Performative read(const amqp10::Frame& frame) const;
  /// False when no whole frame is there. Its views are good until more is waited for.
  bool decode(amqp10::Frame& frame);
  amqp10::Frame next_frame();
  amqp10::Frame await(amqp10::Descriptor kind);
  void exchange_headers(std::string_view header);
  void log_in();
  void attach();
  void take_flow(const amqp10::Flow& flow);
  void take_answer();
  void write_message(std::string_view message);
  void grant_credit();
  /// False when more of the message is to come.
  bool take_transfer(const amqp10::Frame& frame);

  Socket socket_;
  const Amqp10Node node_;
  bool is_attached_ = false, is_subscription_ = false;
  std::uint32_t frame_bytes_ = 0;
  std::uint64_t most_message_bytes_ = 0;
  std::int64_t idle_ms_ = 0;
  // The session counts frames (2.5.6), the link messages (2.6.7); both wrap.
  std::uint32_t next_outgoing_id_ = 0, next_incoming_id_ = 0, remote_window_ = 0;
  std::uint32_t delivery_count_ = 0, credit_ = 0;

  Sending sending_{0};  ///< by delivery-id

  std::optional<std::uint32_t> arriving_id_;
  bool is_arriving_settled_ = false;
  std::string arriving_;
  std::vector<std::uint32_t> unsettled_;
};

}  // namespace braid::clients
