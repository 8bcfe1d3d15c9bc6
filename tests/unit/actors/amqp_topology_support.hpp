// Braid, Apache-2.0.
//
// A virtual host by itself, for the tests of what it refuses and of where it routes.
#pragma once

#include <catch2/catch.hpp>
#include <set>
#include <string>

#include "actors/vhosts/topology/vhost.hpp"

namespace braid::amqp::topology_test {

inline constexpr auto nobody = ConnectionNumber::none;
inline const Table no_arguments;

inline std::string said(const Refusal& refusal) {
  return refusal ? reply_text(refusal->code, refusal->text) : "ok";
}

struct Fixture {
  Vhost vhost{"/", 7};

  std::string declare(std::string_view name, std::string_view type, const Table& arguments = {}, bool durable = false) {
    return said(vhost.declare_exchange({.name = name, .type = type, .durable = durable, .arguments = arguments}));
  }
  void queue(std::string_view name) { vhost.add_queue(name, true); }
  std::string bind(std::string_view queue, std::string_view exchange, std::string_view key,
                   const Table& arguments = {}) {
    return said(vhost.bind_queue(queue, exchange, key, arguments, nobody));
  }
  std::string unbind(std::string_view queue, std::string_view exchange, std::string_view key,
                     const Table& arguments = {}) {
    return said(vhost.unbind_queue(queue, exchange, key, arguments, nobody));
  }
  /// The queues, sorted, with a space between.
  std::string route(std::string_view exchange, std::string_view key, const BasicProperties& properties = {}) {
    const auto from = vhost.publishable(exchange);
    REQUIRE(from);
    return names(vhost.route(*from, {key, properties}));
  }
  std::string names(const Routed& routed) const {
    std::multiset<std::string> sorted;
    for (const auto number : routed.queues) sorted.emplace(vhost.queue_name(number));
    std::string text;
    for (const auto& name : sorted) text += (text.empty() ? "" : " ") + name;
    return text;
  }
};

}  // namespace braid::amqp::topology_test
