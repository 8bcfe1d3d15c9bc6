// Braid, Apache-2.0.
//
// Durable actors for extensions. docs/reference/actors.md is the guide.
//
//   struct Get { using Reply = std::int64_t; };
//   struct Count { std::int64_t clicks = 0; };
//
//   struct Counter : Actor<Count, Record, Get> {
//     void on(const Record&) { ++state.clicks; }
//     std::int64_t on(const Get&) const { return state.clicks; }
//   };
//
//   BRAID_EXTENSION(counters, Definition& it) { add_actor<Counter>(it).feed_from_topic("clicks"); }
//
// An actor is addressed by its type and a key. Its first message activates it on the leader of its shard. The message,
// the new state and everything that the handler sends are committed together.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "actor_interface.hpp"
#include "encoding.hpp"
#include "extension.hpp"
#include "policies.hpp"
#include "requests.hpp"

namespace braid::ext {

/// A message that declares the type of its reply.
template <class Message>
concept Question = requires {
  typename Message::Reply;
};
template <class Message>
concept BrokerRequest = std::is_same_v<typename Message::Receiver, Broker>;

/// Each question gets exactly one. After the deadline its status is Status::Code::unknown.
template <Question Asked>
struct Answer {
  using To = Asked;
  Status status;
  typename Asked::Reply value = {};
  Ticket ticket = {};  ///< What an actor's `ask` has returned.
};

/// Returns a level of an MQTT topic, counted from 0, or nothing if the topic has fewer.
inline std::string_view level_of(std::string_view topic, std::size_t index) {
  for (; index > 0; --index) {
    if (topic.find('/') == std::string_view::npos) return {};
    topic.remove_prefix(topic.find('/') + 1);
  }
  return topic.substr(0, topic.find('/'));
}

namespace encoding {

template <class Receiver, class Message>
Addressed address(std::string_view key, std::string_view payload) {
  static_assert(Receiver::template handles<Message>, "The receiving actor does not handle this message.");
  constexpr std::string_view type = name_of<Receiver>(), name = name_of<Message>();
  return {type, key, name, payload};
}

template <class Asked>
Answer<Asked> decode_answer(const Status& status, std::string_view payload, Ticket ticket = {}) {
  return {status, status ? decode<typename Asked::Reply>(payload) : typename Asked::Reply{}, ticket};
}

}  // namespace encoding

/// The base of an actor's class, which has a public function `on(const Message&)` for each of `Messages`. The handler
/// of a question returns the reply. Members other than `state` are not stored.
template <class State, class... Messages>
class Actor {
 public:
  template <class Message>
  static constexpr bool handles = (std::is_same_v<Message, Messages> || ...);

  State state{};

 protected:
  std::string_view key() const { return turn_->key(); }
  std::int64_t time_ms() const { return turn_->time_ms(); }
  std::uint64_t random() const { return turn_->random(); }
  void log(std::string_view text) const { turn_->log(text); }

  /// The message is handled exactly once, and in the order of this actor's other messages to that one.
  template <class Receiver, class Message>
  void send(std::string_view to_key, const Message& message) {
    turn_->send(encoding::address<Receiver, Message>(to_key, encoding::encode(message)));
  }

  /// The Answer comes as a message. This actor handles other messages in the meantime.
  template <class Receiver, Question Asked>
  Ticket ask(std::string_view to_key, const Asked& question, std::int64_t deadline_ms) {
    return ask_encoded<Asked>(encoding::address<Receiver, Asked>(to_key, encoding::encode(question)), deadline_ms);
  }
  template <BrokerRequest Asked>
  Ticket ask(const Asked& request, std::int64_t deadline_ms) {
    return ask_encoded<Asked>({{}, {}, encoding::name_of<Asked>(), encoding::encode(request)}, deadline_ms);
  }

  /// Sends a message to this actor later. The timer survives restarts, and fires once.
  template <class Message>
  Ticket after(std::int64_t delay_ms, const Message& message) {
    static_assert(handles<Message>, "This actor does not handle the message of its timer.");
    return turn_->after(delay_ms, encoding::name_of<Message>(), encoding::encode(message));
  }
  /// The timer does not fire, or the question gets no answer. It does nothing to one that is over.
  void cancel(Ticket ticket) { turn_->cancel(ticket); }

  /// Publishes under an MQTT topic after the commit, at least once.
  void publish(Outgoing message) { turn_->publish(std::move(message)); }
  /// Appends to a topic as part of the commit, exactly once for readers of committed records.
  void append(Outgoing record) { turn_->append(std::move(record)); }
  /// Deletes the state when the handler returns. Timers stay.
  void forget() { turn_->forget(); }

 private:
  template <class Derived>
  friend class TypedActivation;

  template <class Asked>
  Ticket ask_encoded(const Addressed& question, std::int64_t deadline_ms) {
    static_assert(handles<Answer<Asked>>, "This actor does not handle the Answer to its question.");
    return turn_->ask(question, question.name, deadline_ms);
  }

  template <class Message>
  static constexpr std::size_t count_namesakes() {
    return (std::size_t{0} + ... + (encoding::name_of<Message>() == encoding::name_of<Messages>() ? 1 : 0));
  }

  template <class Derived>
  void dispatch(Turn& turn, const Envelope& envelope, std::string& reply) {
    static_assert(((count_namesakes<Messages>() == 1) && ...), "Two messages of this actor have the same name.");
    turn_ = &turn;
    if (!(try_handler<Messages>(static_cast<Derived&>(*this), envelope, reply) || ...))
      throw std::runtime_error("it has no handler for this message");
  }

  template <class Message, class Derived>
  static bool try_handler(Derived& actor, const Envelope& envelope, std::string& reply) {
    if constexpr (std::is_same_v<Message, Record>) {
      if (!envelope.record) return false;
      actor.on(*envelope.record);
    } else if constexpr (requires { requires std::is_same_v<Message, Answer<typename Message::To>>; }) {
      constexpr std::string_view name = encoding::name_of<typename Message::To>();
      if (!envelope.answer_status || envelope.name != name) return false;
      actor.on(
          encoding::decode_answer<typename Message::To>(*envelope.answer_status, envelope.payload, envelope.ticket));
    } else {
      constexpr std::string_view name = encoding::name_of<Message>();
      if (envelope.record || envelope.answer_status || envelope.name != name) return false;
      if constexpr (Question<Message>)
        encoding::write<typename Message::Reply>(reply, actor.on(encoding::decode<Message>(envelope.payload)));
      else
        actor.on(encoding::decode<Message>(envelope.payload));
    }
    return true;
  }

  Turn* turn_ = nullptr;
};

template <class Derived>
class TypedActivation final : public Activation {
 public:
  TypedActivation(Derived prototype, std::optional<std::string_view> stored) : actor_(std::move(prototype)) {
    if (stored) encoding::read(*stored, actor_.state);
  }
  void receive(Turn& turn, const Envelope& envelope, std::string& reply) override {
    actor_.template dispatch<Derived>(turn, envelope, reply);
  }
  void save(std::string& state) const override { encoding::write(state, actor_.state); }

 private:
  Derived actor_;
};

/// What `add_actor` returns. Use it only in the definition.
template <class Derived>
class ActorType {
 public:
  explicit ActorType(Definition::Actors& actors) : actors_(actors) {}

  /// Each record goes to the actor with the record's key, exactly once.
  const ActorType& feed_from_topic(std::string topic) const {
    actors_.feed_from_topic(fed_name(), std::move(topic));
    return *this;
  }
  /// The actor's key is the level that the first `+` matches, or else the whole MQTT topic, which is Record::key.
  const ActorType& feed_from_filter(std::string filter) const {
    actors_.feed_from_filter(fed_name(), std::move(filter));
    return *this;
  }
  /// Creates a topic for its output, unless that exists.
  const ActorType& create_topic(std::string name, std::int32_t partitions) const {
    actors_.create_topic(std::move(name), partitions);
    return *this;
  }

 private:
  static std::string fed_name() {
    static_assert(Derived::template handles<Record>, "An actor with a feed has to handle Record.");
    return std::string(encoding::name_of<Derived>());
  }

  Definition::Actors& actors_;
};

/// Each activation begins as a copy of the prototype, which can carry settings.
template <class Derived>
ActorType<Derived> add_actor(Definition& it, const Derived& prototype = {}) {
  Definition::Actors::Activate activate = [prototype](std::optional<std::string_view> stored) {
    return std::make_unique<TypedActivation<Derived>>(prototype, stored);
  };
  it.actors().add_type(std::string(encoding::name_of<Derived>()),
                       [activate = std::move(activate)](Host&) { return activate; });
  return ActorType<Derived>(it.actors());
}

// -- from an instance, which is not durable ---------------------------------------------------------------------------

/// `done` runs when the actor has committed. After Status::Code::unknown the message may or may not be handled.
template <class Receiver, class Message>
void send(Host& host, std::string_view key, const Message& message, std::int64_t deadline_ms, const Done& done) {
  host.broker().messenger().ask(encoding::address<Receiver, Message>(key, encoding::encode(message)), deadline_ms,
                                [done](const Status& status, std::string_view) { done(status); });
}

template <class Receiver, Question Asked, class Callback>
void ask(Host& host, std::string_view key, const Asked& question, std::int64_t deadline_ms, const Callback& done) {
  host.broker().messenger().ask(
      encoding::address<Receiver, Asked>(key, encoding::encode(question)), deadline_ms,
      [done](const Status& status, std::string_view reply) { done(encoding::decode_answer<Asked>(status, reply)); });
}

template <BrokerRequest Asked, class Callback>
void ask(Host& host, const Asked& request, std::int64_t deadline_ms, const Callback& done) {
  host.broker().messenger().ask(
      {{}, {}, encoding::name_of<Asked>(), encoding::encode(request)}, deadline_ms,
      [done](const Status& status, std::string_view reply) { done(encoding::decode_answer<Asked>(status, reply)); });
}

}  // namespace braid::ext
