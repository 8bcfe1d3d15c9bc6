// Braid, Apache-2.0.
//
// `amq.topic` of the virtual host "/" is where AMQP, MQTT and topics meet. What AMQP clients publish to it goes, under
// the MQTT name that its routing key stands for, into the topic of that name and to MQTT subscribers; what MQTT clients
// publish and what topics store goes to the queues that are bound to it.
//
// Out of AMQP, a carrier consumes a queue that the broker binds to amq.topic for itself. So a confirmed message reaches
// its topic whatever happens: it is acknowledged when the topic has it. Into AMQP, the bridge on the service host
// subscribes with the filters of the exchange's bindings, as an MQTT client does at QoS 1. Publishers wait for it as
// for a stored session.
//
// Stream queues that were declared are carried to the topics of their names in the same way.
//
// In a cluster messages bypass these queues, and their confirms wait for the topic. So they take no room in a
// state shard, and a partition without a leader holds up only its own publishers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/offer.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

inline constexpr std::string_view bridge_exchange = "amq.topic";
/// The broker's own queue; no client can use it.
inline constexpr std::string_view bridge_queue = "amq.topic.bridge";
inline constexpr ConnectionNumber bridge_owner{UINT64_MAX};
/// What messages out of AMQP bear as their publisher.
inline std::uint64_t bridge_client() {
  return kBoundQueuesClient;
}

/// The stream of the topic to which the broker's own queue carries a message with this key.
std::optional<QueueNumber> find_own_stream(const VhostServices& services, VhostView& vhost,
                                           std::string_view routing_key);
/// A message that goes to both would be in that topic twice. This takes the stream out of `routed`, which is the last
/// route of `vhost`. The message has to bear its name (`own_stream`): routes may be others when the bridge gets it.
Routed without_own_stream(const VhostServices& services, VhostView& vhost, std::string_view routing_key, Routed routed);

/// Of the bindings of amq.topic, each once. Answered when messages published from now on are delivered.
struct SetTopicFilters {
  std::vector<Bytes> add, remove;
};
struct TopicFiltersSet {};
using TopicBridge =
    Interface<Answers<SetTopicFilters, TopicFiltersSet>, Takes<Deliver>, Answers<OfferDeliveries, DeliveriesTaken>>;

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::SetTopicFilters)
BRAID_MESSAGE(braid::amqp::TopicFiltersSet)
