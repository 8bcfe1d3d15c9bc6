// Braid, Apache-2.0.
#include "actors/admin/call/all_nodes.hpp"

#include "cluster/member_link.hpp"

namespace braid {

std::vector<NodeId> find_live_nodes(Services& services) {
  std::vector<NodeId> nodes{NodeId{services.settings.node_id}};
  if (const auto& membership = services.cluster_interest.membership())
    for (const leases::Incarnation each : membership->all.unfenced())
      if (each.node != nodes.front()) nodes.push_back(each.node);
  return nodes;
}

std::vector<NodeId> find_nodes_to_ask(AdminAgent& agent) {
  std::vector<NodeId> nodes = find_live_nodes(agent.services);
  if (const auto status = agent.services.member->status())
    for (const auto each : status->replica.roster.enrolled())
      if (std::ranges::count(nodes, each.node) == 0) agent.note_unanswered(each.node);
  return nodes;
}

}  // namespace braid
