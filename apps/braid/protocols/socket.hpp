// Braid, Apache-2.0.
//
// A connection to the port of a protocol, plain or encrypted, for commands that do one thing after the other. It
// blocks; an error, or the end of the connection, is a Failure.
#pragma once

#include <memory>

#include "apps/braid/call.hpp"

struct ssl_st;

namespace braid::cli {

struct Endpoint {
  HostPort address;
  bool is_encrypted = false;
  Place place;  ///< for its certificates and its user

  std::string text() const { return address.host + ":" + std::to_string(address.port); }
};

/// Of "mqtt", "kafka" or "amqp": what `--address` says, or else the broker on its admin port.
Endpoint find_endpoint(Call& call, const std::string& protocol);

class Socket {
 public:
  static constexpr std::int64_t patience_ms = 30000;

  explicit Socket(const Endpoint& endpoint);

  void send(std::string_view bytes);
  /// What has come, and was not taken yet. Good until more is waited for.
  std::string_view received() const { return std::string_view(buffer_).substr(taken_); }
  void take(std::size_t bytes) { taken_ += bytes; }
  /// False when nothing has come in that time.
  bool receive_within(std::int64_t wait_ms);
  /// For an answer that is due.
  void receive_more();

 private:
  struct Descriptor {
    int number = -1;
    ~Descriptor();
  };
  void dial(const HostPort& address);
  void shake_hands(const Endpoint& endpoint);

  std::string peer_, buffer_;
  std::size_t taken_ = 0;
  Descriptor socket_;
  std::shared_ptr<ssl_st> tls_;
};

}  // namespace braid::cli
