// Braid, Apache-2.0.
//
// One side of a TLS connection, without a socket: bytes in, bytes out. It may go from thread to thread, as
// long as one has it at a time.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "codecs/tls/context.hpp"
#include "model/bytes.hpp"

namespace braid::tls {

class Engine {
 public:
  enum class State : std::uint8_t {
    handshake,
    open,
    peer_closed,  ///< by close_notify; we may still send
    failed,       ///< the output may have an alert that tells the peer why
  };

  /// Costs next to nothing before the first `shake_hands`.
  explicit Engine(std::shared_ptr<const Context> context) : context_(std::move(context)) {}
  /// The end that dials: its first `shake_hands` needs no input.
  Engine(std::shared_ptr<const Context> context, Dialling dialling)
      : context_(std::move(context)),
        server_name_(std::move(dialling.host)),
        user_(std::move(dialling.shared_key_of)),
        dials_(true) {}
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  State state() const { return state_; }
  const std::string& failure() const { return failure_; }
  /// What the client dialled, if a certificate has that name. Behind the handshake.
  const std::string& server_name() const { return server_name_; }
  /// Whom the client has proved to be, by certificate or pre-shared key; empty: nobody. Behind the handshake, once.
  std::string take_user() { return std::exchange(user_, {}); }

  /// Takes whole records off the front of `input`, up to the handshake's last. Signs and verifies: not for a loop.
  void shake_hands(std::string_view& input);

  /// Whether `decrypt` would get any further.
  bool can_decrypt(std::string_view input) const;
  /// Takes whole records off the front of `input` until `room` is full; returns how much of it is used.
  std::size_t decrypt(std::string_view& input, std::span<std::uint8_t> room);
  void encrypt(std::string_view plain);
  /// close_notify, by which the peer knows that nobody has cut off the end.
  void say_goodbye();

  /// What is to be sent, after any of these.
  std::vector<Bytes> take_output() { return std::exchange(output_, {}); }

 private:
  struct Wire;
  bool next_record(std::string_view& input);
  static unsigned find_shared_key(ssl_st* ssl, const char* user, unsigned char* key, unsigned room);
  static unsigned offer_shared_key(ssl_st* ssl, const char* hint, char* user, unsigned user_room, unsigned char* key,
                                   unsigned room);
  void leave_handshake();
  void note_stop(int returned);
  void fail(std::string why);

  std::shared_ptr<const Context> context_;  ///< until the handshake is over
  ssl_st* ssl_ = nullptr;
  std::string_view record_;  ///< what OpenSSL may read, within one call
  std::vector<Bytes> output_;
  std::string server_name_, user_, failure_;
  State state_ = State::handshake;
  const bool dials_ = false;
};

/// Frees what OpenSSL keeps for the calling thread. For threads that end after OpenSSL itself has.
void release_thread_state();

}  // namespace braid::tls
