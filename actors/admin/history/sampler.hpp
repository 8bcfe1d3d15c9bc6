// Braid, Apache-2.0.
//
// The actor that fills a node's history. The three live nodes with the lowest ids each record the whole cluster, and
// a query merges what they have. The history therefore survives a node's restart, and its cost does not grow with the
// square of the number of nodes.
#pragma once

#include <vector>

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/history/store.hpp"

namespace braid {
class Door;
class NodeAdmin;
}  // namespace braid

namespace braid::history {

/// Returns the nodes that record at present.
std::vector<NodeId> find_recorders(Services& services);

/// `admin` and `door` are those of the first loop, and `admin` has a store.
AdminActor spawn_sampler(const std::vector<Services*>& all, NodeAdmin& admin, Door& door);

}  // namespace braid::history
