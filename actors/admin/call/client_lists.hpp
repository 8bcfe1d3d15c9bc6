// Braid, Apache-2.0.
//
// Lists, finds and kicks the clients of this node or of another, so that any node answers for the whole cluster.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"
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

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_client_lists(const std::vector<Services*>& all, Services& services);

/// `done` gets one page of the clients of those of these nodes that answer.
void list_clients(AdminAgent& agent, const std::vector<NodeId>& nodes, const calls::ListClients& request,
                  std::function<void(calls::ClientsListed&)> done);

}  // namespace braid
