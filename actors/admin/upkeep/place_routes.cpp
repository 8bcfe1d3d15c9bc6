// Braid, Apache-2.0.
//
// The routes that show where the shards are, and that move their replicas and leaders.

#include "actors/admin/call/call.hpp"
#include "config/units.hpp"
#include "model/internal_topics.hpp"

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
  // The balancer would move shard 0 back at once.
  if (const auto status = call.services.member->status();
      status && !status->wishes.replicas.empty() && std::ranges::count(status->wishes.replicas, node) == 0)
    return call.invalid("the partitions were moved to other nodes", "`braid cluster rebalance` undoes the move");
  direct_cluster(call, {cluster::Direction::Kind::lead, {node}}, Json::Object{{"appointed", node.value}});
}

/// State shards hold queues, sessions and the broker's own topics. The others hold only clients' topics.
bool is_state_shard(const Services& services, ShardId shard) {
  const TopicRef one_partition_for_each = services.directory.find(kQueuesTopic);
  return !one_partition_for_each || shard.value < one_partition_for_each->partitions.size();
}

Json shard_json(const Services& services, const cluster::MemberStatus* status, ShardId shard) {
  const cluster::Assignment assignment = cluster::assignment_of(status, NodeId{services.settings.node_id}, shard);
  Json::Object row{{"shard", std::int64_t{shard.value}}, {"kind", is_state_shard(services, shard) ? "state" : "topic"}};
  add_assignment(row, assignment);
  row.emplace_back("preferred_leader", assignment.preferred_leader ? Json(assignment.preferred_leader->value) : Json());
  return row;
}

void list_shards(AdminCall& call) {
  const auto status = call.services.member->status();
  Json::Array shards;
  for (ShardId shard{0}; shard.value < call.services.shard_homes.size(); ++shard.value)
    shards.push_back(shard_json(call.services, status.get(), shard));
  call.answer(Json::Object{{"shards", std::move(shards)}});
}

void move_shard_leader(AdminCall& call) {
  const auto number = parse_integer(call.names.front());
  if (!number || *number < 0 || *number >= std::ssize(call.services.shard_homes))
    return call.fail(404, "unknown_shard", "there is no shard " + call.names.front(), "GET /api/v1/shards lists them");
  const ShardId shard{static_cast<std::uint32_t>(*number)};
  const NodeId node{static_cast<std::int32_t>(call.given.number("node", 0))};
  Json answer = Json::Object{{"shard", *number}, {"preferred_leader", node.value}};
  direct_cluster(call, {.kind = cluster::Direction::Kind::lead_shard, .nodes = {node}, .shard = shard},
                 std::move(answer));
}

Json::Array node_ids(const std::set<NodeId>& nodes) {
  Json::Array ids;
  for (const NodeId node : nodes) ids.emplace_back(node.value);
  return ids;
}

void list_moves(AdminCall& call) {
  Json::Array moves;
  if (const auto status = call.services.member->status())
    for (const cluster::ShardMove& move :
         call.given.flag("rebalance") ? *status->moves_after_rebalance : *status->moves)
      moves.push_back(Json::Object{{"shard", std::int64_t{move.shard.value}},
                                   {"leader", move.leader.value},
                                   {"next_leader", move.next_leader.value},
                                   {"replicas", node_ids(move.replicas)},
                                   {"next_replicas", node_ids(move.next_replicas)}});
  call.answer(Json::Object{{"moves", std::move(moves)}});
}

constexpr AdminRoute kPlaceRoutes[] = {
    {"GET", "/api/v1/shards", kLookAtCluster, task_of_any_node<list_shards>},
    {"PUT", "/api/v1/shards/*/leader", kAdminister, task_of_any_node<move_shard_leader>, AdminRoute::Body::needed},
    {"GET", "/api/v1/cluster/moves", kLookAtCluster, task_of_any_node<list_moves>},
    {"PUT", "/api/v1/cluster/replicas", kAdminister, task_of_any_node<place_replicas<true>>, AdminRoute::Body::needed},
    {"DELETE", "/api/v1/cluster/replicas", kAdminister, task_of_any_node<place_replicas<false>>},
    {"PUT", "/api/v1/cluster/leader", kAdminister, task_of_any_node<appoint_leader>, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> place_routes() {
  return kPlaceRoutes;
}

}  // namespace braid
