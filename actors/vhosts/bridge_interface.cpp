// Braid, Apache-2.0.
#include "actors/vhosts/bridge_interface.hpp"

#include <algorithm>

#include "actors/routing/broker_names.hpp"
#include "actors/vhosts/topic_names.hpp"

namespace braid::amqp {

std::optional<QueueNumber> find_own_stream(const VhostServices& services, VhostView& vhost,
                                           std::string_view routing_key) {
  const auto name = to_topic_name(routing_key);
  if (!name || !mqtt::is_open_to_clients(*name)) return std::nullopt;
  const TopicRef topic = services.routes.topic_for(*name, services.directory);
  const auto own = topic ? vhost.topology().find_queue(topic->name) : std::nullopt;
  return own && vhost.place(*own).type == QueueType::stream ? own : std::nullopt;
}

/// Not left to the bridge: when that gets the message, bindings may no longer be what they were.
Routed without_own_stream(const VhostServices& services, VhostView& vhost, std::string_view routing_key,
                          Routed routed) {
  const auto is_stream = [&](QueueNumber each) { return vhost.place(each).type == QueueType::stream; };
  const auto is_bridge = [&](QueueNumber each) { return vhost.place(each).exclusive_to == bridge_owner; };
  if (routed.queues.size() < 2 || std::ranges::none_of(routed.queues, is_stream) ||
      std::ranges::none_of(routed.queues, is_bridge))
    return routed;
  const auto own = find_own_stream(services, vhost, routing_key);
  return own ? vhost.topology().leave_out(*own) : routed;
}

}  // namespace braid::amqp
