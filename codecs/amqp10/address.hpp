// Braid, Apache-2.0.
//
// What the address of a terminus, or a message's `to`, names. RabbitMQ 4's forms, with each part in percent form:
//
//   /queues/:queue    /exchanges/:exchange    /exchanges/:exchange/:routing-key
//
// and a name that does not begin with a slash, as JMS and Artemis have them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace braid::amqp10 {

/// As an exchange and a key: a queue is the key of its name at the exchange without one.
struct Node {
  std::string exchange, key;
  bool is_bare = false;

  bool is_queue() const { return exchange.empty(); }
};

/// A bare name is a queue, or with `is_topic` a key of amq.topic. Nothing: it has none of the forms, or a part of it is
/// longer than 255 bytes.
std::optional<Node> parse_address(std::string_view address, bool is_topic);
std::string address_of(const Node& node);

/// Nothing when it is not in percent form.
std::optional<std::string> percent_decoded(std::string_view text);
std::string percent_encoded(std::string_view text);
/// Empty parts too.
std::vector<std::string_view> split(std::string_view text, char at);

}  // namespace braid::amqp10
