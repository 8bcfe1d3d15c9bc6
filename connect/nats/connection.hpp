// Braid, Apache-2.0.
//
// A connection of libnats that does not come back by itself: what it would gather meanwhile is better off in the log.
// JetStream is spoken over it as what it is, requests in JSON. That way we need only those functions of the library
// whose arguments are the same in all its versions.
#pragma once

#include "connect/peer/peer.hpp"

struct __natsConnection;
struct __natsSubscription;

namespace braid::connect::over_nats {

struct Message {
  Item item;  ///< its topic is the subject
  std::string reply;

  /// Empty when there is none.
  std::string header(std::string_view name) const;
  /// Of the server's own word in place of a message, such as "503": nobody listens.
  std::string status() const { return item.value->empty() && reply.empty() ? header("Status") : ""; }
};

class Connection {
 public:
  /// Lasts as long as its connection: the reader of libnats 3.4 may go on with one that has just been destroyed.
  using Subscription = __natsSubscription*;

  explicit Connection(const Task& task);
  Connection(const Connection&) = delete;
  ~Connection();
  bool is_closed() const;
  /// Of the largest message with its headers.
  std::size_t most_bytes() const;

  void publish(const Item& item, const std::string& reply = {});
  /// Returns when the server has read all that was sent, and refused none of it.
  void flush(std::int64_t patience_ms);
  /// The same now and then, for a source: it throws within `timeout` when the server stands still.
  void watch();

  Subscription subscribe(const std::string& subject, const std::string& group = {});
  /// A subject of its own.
  static std::string new_inbox();
  /// One for the answer to a single message, which comes to `answers`.
  std::string new_reply();
  Subscription answers() const { return answers_; }
  std::optional<Message> next(Subscription subscription, std::int64_t wait_ms);
  /// One that is due.
  Message next_answer(Subscription subscription);
  /// A request to $JS.API. What it answers may have an `error`.
  Json ask(const std::string& what, const Json& request = {});

 private:
  void open(const clients::Endpoint& endpoint);
  void check(int status) const;

  const Task& task_;
  std::shared_ptr<__natsConnection> handle_;
  std::vector<Subscription> subscriptions_;
  Subscription answers_ = nullptr;
  std::string inbox_;  ///< of these
  std::uint64_t replies_ = 0;
  std::int64_t watched_ms_ = clients::steady_ms();
};

/// 0 when it is not there.
std::int64_t number_in(const Json* object, std::string_view name);
/// Throws what an answer of JetStream complains of.
const Json& checked(const Json& answer, const std::string& about);

bool is_subject(std::string_view text, bool may_have_wildcards = false);
/// Of a stream, a consumer or a bucket.
bool is_name(std::string_view text);

/// What all six drivers have, then these.
std::vector<Option> options_with(std::span<const Option> own);

enum class Kind : std::uint8_t { core, stream, bucket };
/// The driver, with the check that libnats is installed.
Driver with_library_check(Driver driver);
const Driver* sink(Kind kind);
const Driver* source(Kind kind);

}  // namespace braid::connect::over_nats
