// Braid, Apache-2.0.
//
// The clients that are connected to this node, on whichever loop.
#pragma once

#include "actors/admin/call/call.hpp"
#include "actors/core/connected_client.hpp"

namespace braid {

/// `visit` runs on the clients' loops, for one at a time, and must own what it touches.
void walk_clients(AdminAgent& call, bool with_details, std::function<void(ClientFacts&)> visit, AdminAgent::Then done);

struct ClientCursor {
  std::uint64_t loop = 0, actor = 0;
};
/// The walk ends early when `visit` returns false. Then `done` gets the place from which to go on.
void walk_clients_from(AdminAgent& call, ClientCursor from, bool with_details, std::function<bool(ClientFacts&)> visit,
                       std::function<void(std::optional<ClientCursor>)> done);

/// With details; null: there is none. `kicks`: its connection ends.
void find_client(AdminAgent& call, std::uint64_t id, bool kicks,
                 std::function<void(std::shared_ptr<ClientFacts>)> then);

/// What the ids of this node's connections begin with in this run, in front of that of their actor: one that was
/// listed before a restart, or by another node, names nobody.
std::string client_id_prefix(const Services& services);
std::string client_id_prefix(NodeId node, LeaderEpoch first_epoch);
std::string peer_of(const ClientFacts& client);

}  // namespace braid
