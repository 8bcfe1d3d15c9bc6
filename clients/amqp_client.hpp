// Braid, Apache-2.0.
//
// As much of a client of AMQP 0-9-1 as commands and connectors need: one channel, which either publishes or takes. A
// record's topic is its exchange, its key the routing key.
#pragma once

#include "clients/record.hpp"
#include "clients/socket.hpp"

namespace braid::clients {

class AmqpClient {
 public:
  /// With heartbeats the broker notices a consumer whose machine is gone. Who has them calls `receive` often.
  AmqpClient(const Endpoint& endpoint, const std::string& vhost, std::uint16_t heartbeat_s = 0);
  ~AmqpClient();

  /// Persistent and mandatory; returns when all are confirmed.
  [[nodiscard]] Refusals publish(const Records& records);
  /// How far that has come, when it has failed.
  const Sending& sending() const;
  /// Of a publisher that was idle: fails if the broker has ended the connection.
  void check_usable();

  /// Durable, and bound under each of the keys.
  void declare_queue(const std::string& queue, const std::string& exchange, std::span<const std::string> keys);
  /// False when the queue is empty. What `take` has returned from is acknowledged.
  bool get(const std::string& queue, const std::function<void(const Record&)>& take);
  /// Fails with Trouble::not_found unless the queue exists.
  void expect_queue(const std::string& queue);
  /// `stream_offset` is only for a stream queue. Without it, such a queue starts at its end.
  void consume(const std::string& queue, std::uint16_t prefetch = 4096, std::optional<std::int64_t> stream_offset = {});
  /// What has come for `consume`; waits so long for the first.
  void receive(std::int64_t wait_ms, const TakeRecord& take);
  /// All that `receive` has handed out.
  void acknowledge();
  /// Returns when the broker has seen all that was sent.
  void close();

 private:
  struct Channel;  // the codec's headers are slow to compile
  std::unique_ptr<Channel> channel_;
};

}  // namespace braid::clients
