// Braid, Apache-2.0.
//
// Visits and counts the AMQP connections of all nodes, for RabbitMQ's management API. Like that API, it leaves out a
// node that does not answer.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/admin/call/client_lists.hpp"
#include "actors/admin/call/clients.hpp"

namespace braid::calls {

struct ListAmqpClients {
  ClientCursor from = {};
  bool with_details = false;
};
struct AmqpClientsListed {
  std::vector<ListedClient> clients = {};
  std::optional<ClientCursor> next = {};
};
template <>
struct CallOf<ListAmqpClients> : CallTraits<Kind::list_amqp_clients, AmqpClientsListed> {};

struct CountAmqpClients {};
struct AmqpCounts {
  std::uint64_t connections = 0, channels = 0, consumers = 0;
  std::uint64_t published = 0, delivered = 0, redelivered = 0, acknowledged = 0, unroutable = 0;
  /// The overview needs the sums of these too.
  std::uint64_t mqtt_sessions = 0, mqtt_subscriptions = 0, mqtt_retained = 0;
};
template <>
struct CallOf<CountAmqpClients> : CallTraits<Kind::count_amqp_clients, AmqpCounts> {};

}  // namespace braid::calls

namespace braid {

struct AmqpClient : ClientFacts {
  NodeId node;
  std::string id_in_cluster;  ///< As in calls::ListClients.
};

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_amqp_clients(const std::vector<Services*>& all, Services& services);

/// `visit` runs on any loop, for one client at a time, and must own what it touches.
void walk_amqp_clients(AdminAgent& agent, bool with_details, const std::function<void(AmqpClient&)>& visit,
                       AdminAgent::Then done);

/// `done` gets the sums over all nodes.
void count_amqp_clients(AdminAgent& agent, const std::function<void(const calls::AmqpCounts&)>& done);

}  // namespace braid
