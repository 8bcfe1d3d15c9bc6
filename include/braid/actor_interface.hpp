// Braid, Apache-2.0.
//
// What the broker and an extension's actors know of each other, without the extension's types. Authors use
// <braid/actor.hpp>, which is built on this, as are the actors in Lua.
//
// These classes only gain functions at their end, so that compiled extensions keep working.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "extension.hpp"

namespace braid::ext {

/// Names a timer or a question. It may be kept in an actor's state. The default one names nothing.
struct Ticket {
  std::int64_t due_ms = 0;
  std::uint64_t number = 0;

  explicit operator bool() const { return number != 0; }
  bool operator==(const Ticket&) const = default;
};

/// An encoded message and its receiver. Without a type, the receiver is one of the broker's own actors.
struct Addressed {
  std::string_view type, key, name, payload;
};

/// What an actor receives: a message, a record of its feed, or the answer to its question.
struct Envelope {
  std::string_view name, payload;
  const Record* record = nullptr;
  const Status* answer_status = nullptr;
  Ticket ticket = {};  ///< The timer or question that it comes from.
};

/// What an actor can do while it handles one message. All of it takes effect with the commit, or not at all.
class Turn {
 public:
  virtual std::string_view key() const = 0;
  virtual std::int64_t time_ms() const = 0;
  virtual std::uint64_t random() = 0;
  virtual void log(std::string_view text) = 0;
  virtual void send(const Addressed& message) = 0;
  /// The answer comes under `answer_name`.
  virtual Ticket ask(const Addressed& question, std::string_view answer_name, std::int64_t deadline_ms) = 0;
  virtual Ticket after(std::int64_t delay_ms, std::string_view name, std::string_view payload) = 0;
  virtual void cancel(Ticket ticket) = 0;
  virtual void publish(Outgoing message) = 0;
  virtual void append(Outgoing record) = 0;
  virtual void forget() = 0;

 protected:
  ~Turn() = default;
};

/// An actor that is loaded.
class Activation {
 public:
  virtual ~Activation() = default;
  /// Appends the encoded reply, if there is one. After an exception the activation is destroyed.
  virtual void receive(Turn& turn, const Envelope& envelope, std::string& reply) = 0;
  /// Appends the encoded state.
  virtual void save(std::string& state) const = 0;
};

class Definition::Actors {
 public:
  /// Gets nothing for an actor that has no stored state.
  using Activate = std::function<std::unique_ptr<Activation>(std::optional<std::string_view> state)>;
  /// `prepare` runs each time that a shard starts.
  virtual void add_type(std::string name, std::function<Activate(Host& shard)> prepare) = 0;
  virtual void feed_from_topic(std::string type, std::string topic) = 0;
  virtual void feed_from_filter(std::string type, std::string filter) = 0;
  /// The topic is created before any actor runs, unless it exists.
  virtual void create_topic(std::string name, std::int32_t partitions) = 0;

 protected:
  ~Actors() = default;
};

class Broker::Messenger {
 public:
  /// `done` runs once: when the receiver has committed, when it has failed, or at the deadline.
  virtual void ask(const Addressed& question, std::int64_t deadline_ms,
                   std::function<void(const Status&, std::string_view reply)> done) = 0;

 protected:
  ~Messenger() = default;
};

}  // namespace braid::ext
