// Braid, Apache-2.0.
//
// Lists, finds and kicks the clients of this node or of another, so that any node answers for the whole cluster.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/pager.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/log/calls/call.hpp"

namespace braid::calls {

struct ListClients {
  PageWish page = {};
  std::string protocol = {};  ///< It is empty for all.
  bool only_slow = false, slow_first = false;
  /// If it is not empty, the answer has only the connection with this id, with its details.
  std::string id = {};
  bool kicks = false;
};

struct ListedClient {
  std::string key;  ///< Its place in the list of the whole cluster.
  std::string id;
  std::string protocol, version;  ///< They replace the views in `facts`.
  ClientFacts facts;
};

struct ClientsListed {
  std::vector<ListedClient> clients = {};
  std::uint64_t total = 0;
  bool has_more = false;
};

template <>
struct CallOf<ListClients> : CallTraits<Kind::list_clients, ClientsListed> {};

}  // namespace braid::calls

namespace braid {

/// Answers each call of this kind in an agent of its own, with `work(agent, request, take_reply)`.
template <class Request, class Work>
void serve_with_agent(const std::vector<Services*>& all, Services& services, Work work) {
  services.call_handlers[static_cast<std::size_t>(calls::CallOf<Request>::kind)] =
      [all, &services, work](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        const auto request = calls::decode<Request>(body);
        if (!request) return false;
        const auto handle = spawn_on<AdminAgent>(services.loop, all, services);
        auto& agent = *static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(handle));
        agent.enter([&] {
          work(agent, *request, [&agent, respond](const calls::ReplyTo<Request>& reply) {
            respond(Errc::none, calls::encode(reply));
            agent.quit();
          });
        });
        return true;
      };
}

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_client_lists(const std::vector<Services*>& all, Services& services);

/// Returns this node, and all others that are not fenced.
std::vector<NodeId> find_live_nodes(Services& services);

/// `done` gets one page of the clients of all these nodes, and the nodes that have not answered.
void list_clients(AdminAgent& agent, const std::vector<NodeId>& nodes, const calls::ListClients& request,
                  std::function<void(calls::ClientsListed&, const std::vector<NodeId>&)> done);

}  // namespace braid
