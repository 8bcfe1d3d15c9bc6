// Braid, Apache-2.0.
//
// A connection to the port of a protocol, plain or encrypted, for those who do one thing after the other. It blocks,
// but never for longer than its patience; an error, or the end of the connection, is reported.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "config/address.hpp"
#include "model/byte_io.hpp"

struct ssl_st;

namespace braid::clients {

enum class Trouble : std::uint8_t {
  away,       ///< nobody answers
  refused,    ///< somebody does, with a no or with nonsense
  not_found,  ///< no such queue or exchange
  mistake,    ///< in what the client was given
};

struct Endpoint {
  HostPort address;
  void (*report)(Trouble trouble, std::string sentence);  ///< has to throw
  bool is_encrypted = false;
  std::string ca = {}, certificate = {}, key = {};  ///< files; without `ca` the system's authorities
  std::string user = {}, password = {};
  std::int64_t patience_ms = 30000;
  std::size_t most_message_bytes = 1u << 30;  ///< that are received
  const std::atomic<bool>* is_ending = nullptr;
  /// Who has this waits beyond the patience for a broker that says why it takes nothing now, and is told that.
  std::function<void(std::string sentence)> held_up = {};

  std::string text() const { return address.text(); }
  /// The same user at another node.
  Endpoint at(HostPort other) const {
    Endpoint moved = *this;
    moved.address = std::move(other);
    return moved;
  }
};

/// Since some moment in the past.
std::int64_t steady_ms();

class Socket {
 public:
  explicit Socket(Endpoint endpoint);

  const Endpoint& endpoint() const { return endpoint_; }
  [[noreturn]] void fail(std::string sentence, Trouble trouble = Trouble::refused) const;

  /// What is written here leaves with `flush`, or when something is waited for.
  ByteWriter& outbox() { return outbox_; }
  void flush();

  /// What has come, and was not taken yet. Good until the next flush or wait.
  std::string_view received() const { return std::string_view(buffer_).substr(taken_); }
  void take(std::size_t bytes) { taken_ += bytes; }
  /// False when nothing has come in that time.
  bool receive_within(std::int64_t wait_ms);
  /// For an answer that is due.
  void receive_more();
  /// For who has to hear the other side while that does not read: a part of `flush`, up to the next thing that comes,
  /// or with nothing to send a wait for that. False when no byte has moved within the patience.
  bool send_or_receive();

  /// For a connection that may be silent for long: whether to send what the other side has to answer, as it has to be
  /// each `most_apart_ms` at least. After a yes `receive_within` fails when nothing comes, within the patience.
  bool is_ping_due(std::int64_t most_apart_ms);

 private:
  struct Descriptor {
    int number = -1;
    ~Descriptor();
  };
  void dial();
  void prepare_tls();
  void shake_hands();
  /// The events that have come; none after that time.
  short wait_for(int socket, short events, std::int64_t wait_ms) const;
  /// Until the outbox is empty, or something has come. False when the patience is over.
  bool send_some();
  /// False when nothing is there.
  bool read_some();
  /// Of a call that has moved no bytes: whether it only has to wait.
  bool would_block(long returned) const;

  Endpoint endpoint_;
  ByteWriter outbox_;
  std::string buffer_;
  std::size_t sent_ = 0, taken_ = 0;  ///< of these two
  std::int64_t pinged_ms_ = steady_ms();
  std::optional<std::int64_t> unanswered_since_ms_;
  Descriptor socket_;
  std::shared_ptr<ssl_st> tls_;
};

}  // namespace braid::clients
