// Braid, Apache-2.0.
//
// A client's session as an operator sees it, whatever its protocol. Nothing is kept for this: a session says what it
// has anyway, when it is asked, on its loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace braid {

class ConnectedClient;

struct ClientFacts {
  /// Of filters, channels, consumers and senders, each.
  static constexpr std::size_t kMostDetails = 1000;

  std::uint64_t id = 0;                     ///< of its actor
  const ConnectedClient* source = nullptr;  ///< It is valid only during the visit of a walk.
  std::int64_t connected_ms = 0;
  std::string_view protocol, version;
  std::string client_id, software, user, tenant, vhost;
  std::string peer_ip, local_ip;
  std::uint16_t peer_port = 0, local_port = 0;
  bool encrypted = false;
  std::uint64_t unsent_bytes = 0;
  // Nothing where the protocol has no such thing, or the session does not know.
  std::optional<std::uint64_t> keep_alive_s, subscriptions, waiting, in_flight, dropped, channel_count, consumer_count;
  std::optional<std::uint64_t> late_ms;  ///< of a slow subscriber: how long a message has waited for it, at least
  std::optional<bool> has_session;       ///< one that outlives the connection

  struct Channel {
    std::uint16_t number = 0, prefetch = 0, prefetch_all = 0;
    std::uint64_t consumers = 0, unacknowledged = 0;
    bool confirms = false, transactional = false;
    std::uint64_t unconfirmed = 0;
  };
  struct Consumer {
    std::string tag, queue;
    std::uint16_t channel = 0;
    std::uint32_t prefetch = 0;
    bool acknowledges = true, exclusive = false;
    std::int64_t timeout_ms = 0;  ///< 0: none
    bool may_wait = false;        ///< for the single active consumer of its queue to go
  };
  /// A link on which a client of AMQP 1.0 sends.
  struct Sender {
    std::string link, address;  ///< without an address each message has its own
    std::uint32_t credit = 0;
  };
  /// The texts that an AMQP 1.0 client has sent in its `open`.
  std::vector<std::pair<std::string, std::string>> properties;
  // Details.
  std::vector<std::string> filters;
  std::vector<Channel> channels;
  std::vector<Consumer> consumers;
  std::vector<Sender> senders;
};

class ConnectedClient {
 public:
  /// False while it has not come in, and when it is leaving.
  virtual bool describe_client(ClientFacts& facts, bool with_details) = 0;
  /// Why it would not get an MQTT message of this whole name. It is empty if it would.
  virtual std::string why_denied(std::string_view /*name*/) const { return {}; }
  /// Ends the connection; the client is told `reason` if its protocol can.
  virtual void kick(std::string_view reason) = 0;
  /// Settings have changed that say who may be connected: it ends if it may not.
  virtual void reconsider() {}

 protected:
  ~ConnectedClient() = default;
};

}  // namespace braid
