// Braid, Apache-2.0.
//
// Visits the AMQP connections of all nodes, for RabbitMQ's management API. Like that API, it leaves out a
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

}  // namespace braid
