// Braid, Apache-2.0.
//
// What a hook is given, as the fields that rules know.
#pragma once

#include "connect/rules/plan.hpp"

namespace braid::connect::ruling {

/// The MQTT name that `amq.topic` makes of a routing key. Any other key stays as it is.
std::string name_of_routing_key(std::string_view exchange, std::string_view key);

/// A message before it is stored; or, without one, an event of a client.
class LiveSubject final : public Subject {
 public:
  LiveSubject(const ext::Message& message, ext::Host& host, const Circumstances& its_circumstances)
      : Subject(its_circumstances), host_(host), client_(message.client()), message_(&message) {}
  LiveSubject(const ext::Event& event, ext::Host& host, const Circumstances& its_circumstances)
      : Subject(its_circumstances), host_(host), client_(*event.client), event_(&event) {}

  rules::Value field(rules::Field field, rules::Evaluation& evaluation) const override;
  std::string stored_in() const override { return message_ ? message_->stored_in() : ""; }
  std::vector<std::string> queues() const override {
    return message_ ? message_->queues() : std::vector<std::string>();
  }
  std::string_view tenant() const override { return client_.tenant(); }

  /// The payload of a message is left empty.
  Written written() const;

 private:
  rules::Value field_of_message(rules::Field field, rules::Evaluation& evaluation) const;
  rules::Value field_of_event(rules::Field field, rules::Evaluation& evaluation) const;

  ext::Host& host_;
  const ext::Client& client_;
  const ext::Message* message_ = nullptr;
  const ext::Event* event_ = nullptr;
};

/// As the field `event` has it; empty for one that rules do not know.
std::string_view name_of_event(ext::Event::Kind kind);

}  // namespace braid::connect::ruling
