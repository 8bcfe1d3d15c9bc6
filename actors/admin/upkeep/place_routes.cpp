// Braid, Apache-2.0.
//
// An operator's word on where the shards are. They are all on the same nodes, so it is one word for all.
#include "actors/admin/call/call.hpp"

namespace braid {
namespace {

void direct_cluster(AdminCall& call, cluster::Direction direction, Json answer) {
  const auto& link = call.services.member;
  if (!link->status()) return call.invalid("this node is not in a cluster");
  const auto answered = link->back_to(call.loop(), call.guard([&call, answer](const cluster::MemberAnswer& said) {
    said.error == Errc::none ? call.answer(answer) : call.fail(said.error, said.text);
  }));
  link->visit([direction, answered](cluster::MemberRequests& member) { member.direct(direction, answered); });
}

template <bool names_nodes>
void place_replicas(AdminCall& call) {
  const auto given = call.given.body().items("nodes");
  if (names_nodes && given.empty()) return call.invalid("'nodes' is empty", "DELETE restores automatic placement");
  cluster::Direction direction{cluster::Direction::Kind::place, {}};
  for (const Json& node : given) direction.nodes.emplace_back(static_cast<std::int32_t>(*node.get<std::int64_t>()));
  direct_cluster(call, std::move(direction), Json::Object{{"wished", Json::Array(given.begin(), given.end())}});
}

void appoint_leader(AdminCall& call) {
  const NodeId node{static_cast<std::int32_t>(call.given.number("node", 0))};
  // The shards would come back at once, with a second break for every client.
  if (const auto status = call.services.member->status();
      status && !status->wishes.replicas.empty() && std::ranges::count(status->wishes.replicas, node) == 0)
    return call.invalid("the partitions were moved to other nodes", "`braid cluster rebalance` undoes the move");
  direct_cluster(call, {cluster::Direction::Kind::lead, {node}}, Json::Object{{"appointed", node.value}});
}

constexpr AdminRoute kPlaceRoutes[] = {
    {"PUT", "/api/v1/cluster/replicas", kAdminister, task_of_any_node<place_replicas<true>>, AdminRoute::Body::needed},
    {"DELETE", "/api/v1/cluster/replicas", kAdminister, task_of_any_node<place_replicas<false>>},
    {"PUT", "/api/v1/cluster/leader", kAdminister, task_of_any_node<appoint_leader>, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> place_routes() {
  return kPlaceRoutes;
}

}  // namespace braid
