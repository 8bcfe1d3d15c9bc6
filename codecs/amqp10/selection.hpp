// Braid, Apache-2.0.
//
// A message as selectors see it (rules/selector.hpp): what the names of JMS (Jakarta Messaging 3.1, 3.8.1.1) and of
// `amqp:sql-filter` (AMQP Filter Expressions 1.0, section 6) stand for.
#pragma once

#include "codecs/amqp10/message.hpp"
#include "rules/selector.hpp"

namespace braid::amqp10 {

/// A rules::Naming.
Result<rules::Property, std::string> selected_by(rules::Dialect dialect, std::string_view section,
                                                 std::string_view name);

/// Times are milliseconds; what is a list, a map or null is missing.
rules::Value selected_value(const Value& value);

class SelectedMessage final : public rules::Message {
 public:
  SelectedMessage(const amqp10::Message& head, std::string_view payload) : head_(head), payload_(payload) {}
  rules::Value field(rules::Field field, rules::Evaluation& evaluation) const override;
  rules::Value property(const rules::Property& property, rules::Evaluation& evaluation) const override;

 private:
  const amqp10::Message& head_;
  const std::string_view payload_;
};

}  // namespace braid::amqp10
