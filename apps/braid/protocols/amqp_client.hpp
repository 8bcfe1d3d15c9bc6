// Braid, Apache-2.0.
//
// As much of a client of AMQP 0-9-1 as the commands need: one channel, which either publishes or takes. A record's
// topic is its exchange, its key the routing key.
#pragma once

#include "apps/braid/protocols/record.hpp"
#include "apps/braid/protocols/socket.hpp"
#include "codecs/amqp/content.hpp"
#include "codecs/amqp/registry.hpp"

namespace braid::cli {

class AmqpClient {
 public:
  AmqpClient(const Endpoint& endpoint, const std::string& vhost);

  /// Persistent; returns when all are confirmed. One that no queue wants is a failure.
  void publish(const Records& records);
  /// False when the queue is empty. What `take` has returned from is acknowledged.
  bool get(const std::string& queue, const std::function<void(const Record&)>& take);
  void consume(const std::string& queue);
  /// What has come for `consume`; waits so long for the first.
  void receive(std::int64_t wait_ms, const TakeRecord& take);
  /// Returns when the broker has seen all that was sent.
  void close();

 private:
  template <class Method>
  void send(amqp::ChannelNumber channel, const Method& method);
  template <class Answer, class Method>
  Answer ask(amqp::ChannelNumber channel, const Method& method);
  /// Views of these two are good until the next call.
  amqp::Frame next_frame();
  amqp::Method next_method();
  /// The content behind a method.
  Record read_content(std::string_view exchange, std::string_view routing_key, bool redelivered);

  Socket socket_;
  amqp::Decoder decoder_{1 << 27, amqp::Decoder::Peer::server};
  std::uint32_t frame_max_ = 0;
  std::uint64_t published_ = 0;
  bool confirms_ = false;
};

}  // namespace braid::cli
