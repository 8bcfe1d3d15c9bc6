// Braid, Apache-2.0.
#include "actors/member/directions.hpp"

#include <fmt/core.h>

#include "actors/member/default_set.hpp"
#include "actors/member/first_commands.hpp"
#include "cluster/assignment.hpp"

namespace braid::member {
namespace {

std::string rule_of_replicas(const cluster::MemberStatus& status) {
  return fmt::format(
      "all partitions have {} replicas, on different nodes that have the role journal and are not drained",
      status.wanted_copies());
}

bool can_be_replicas(const std::vector<NodeId>& nodes, const cluster::MemberStatus& status) {
  const auto is_wished_once = [&](NodeId node) { return std::ranges::count(nodes, node) == 1; };
  return nodes.size() == status.wanted_copies() &&
         std::ranges::count_if(status.possible_keepers(), is_wished_once) == std::ssize(nodes);
}

/// The second of two gets no vote, and nobody gives up a copy to leave fewer than three (default_set.cpp).
bool can_be_moved_to(const std::vector<NodeId>& nodes, const std::set<NodeId>& copies) {
  return nodes.size() >= 3 || std::ranges::is_permutation(nodes, copies);
}

Outcome<std::string> check_order(const std::vector<NodeId>& nodes, const std::set<NodeId>& copies,
                                 const cluster::MemberStatus& status) {
  if (!nodes.empty() && std::ranges::is_permutation(nodes, status.wishes.replicas)) return ok;
  if (status.is_reassigning() || !cluster::is_order_of(copies, nodes))
    return Unexpected{"the replicas of all partitions are being moved"};
  if (!can_be_replicas(nodes, status))
    return Unexpected{
        "one of the replicas is on a node that is missing, is drained, or no longer has the role journal"};
  return ok;
}

/// The same where shards are kept apart.
Outcome<std::string> check_set(ShardId shard, const std::vector<NodeId>& nodes, const std::set<NodeId>& copies,
                               const cluster::MemberStatus& status) {
  if (!can_be_replicas(nodes, status)) return Unexpected{rule_of_replicas(status)};
  if (shard == cluster::kServiceShard && !cluster::is_order_of(copies, nodes))
    return Unexpected{"the replicas of shard 0 are the default replica set, and cannot move on their own"};
  return ok;
}

/// Returns the shard's replicas with `node` first, or why that node cannot lead the shard.
Result<std::vector<NodeId>, std::string> order_led_by(NodeId node, ShardId shard, const cluster::MemberStatus& status) {
  const cluster::Assignment now = cluster::assignment_of(&status, status.replica.replica.node, shard);
  const auto refuse = [&](std::string_view why) {
    return Unexpected{fmt::format("node {} cannot lead shard {}: {}", node.value, shard.value, why)};
  };
  const cluster::ReplicaSet* set = status.loans->set_of(shard);
  if (status.gathers_leaders() && node != status.service_leader())
    return refuse(
        "all shards follow the leader of shard 0, because cluster.spread_leaders is off or there are fewer than three "
        "replicas");
  if (!now.replicas.contains(node)) return refuse("it has no replica of the shard");
  if (status.wishes.drained.contains(node)) return refuse("it is drained");
  if (!now.in_sync.contains(node) || !status.is_in_reach(node)) return refuse("its replica is not in sync");
  const auto ports = std::ranges::find(status.brokers, node, &cluster::KafkaEndpoints::node);
  if (ports == status.brokers.end() || status.lacks_kafka(node)) return refuse("it lacks a Kafka listener");
  if (now.replicas.size() != status.wanted_copies() || (set && set->wanted != now.replicas))
    return refuse("the shard's replicas are being moved; try again when that has finished");
  std::vector<NodeId> order{node};
  std::ranges::remove_copy(now.replicas, std::back_inserter(order), node);
  return order;
}

/// The assignment changes at once, and no request stays in the catalog.
Result<Bytes, std::string> move_service_shard(NodeId node, const cluster::MemberStatus& status,
                                              const cluster::Facts& facts) {
  cluster::Loans loans = facts.loans();
  if (loans.shards.empty()) return Unexpected{"the cluster has not formed yet"};
  if (node == status.service_leader()) return facts.note(loans);
  if (!status.replica.roster.card_of(node)->traits.is_journal)
    return Unexpected{fmt::format("node {} does not have the role journal", node.value)};
  if (status.lacks_kafka(node) && !status.lacks_kafka(status.service_leader()))
    return Unexpected{fmt::format("node {} lacks a Kafka listener that another node has", node.value)};
  if (!status.default_set->in_sync.contains(node) || status.wishes.drained.contains(node))
    return Unexpected{fmt::format("node {} is drained, does not vote in the shards, or is not in sync", node.value)};
  loans.shards[cluster::kServiceShard.value] = {node, epoch_of_index(status.replica.catalog.applied_index + 1)};
  return facts.note(loans);
}

}  // namespace

Result<Bytes, std::string> command_for(const cluster::Direction& direction, const cluster::MemberStatus& status,
                                       const cluster::Facts& facts) {
  using enum cluster::Direction::Kind;
  const auto noted = facts.default_set();
  if (!noted) return Unexpected{"the cluster has not formed yet"};
  cluster::Wishes wishes = facts.wishes();
  if (direction.kind == order) {
    for (const auto& [shard, nodes] : direction.orders) {
      const auto checked = status.keeps_apart() ? check_set(shard, nodes, noted->copies, status)
                                                : check_order(nodes, noted->copies, status);
      if (!checked) return Unexpected{checked.error()};
      wishes.orders[shard] = nodes;
    }
    return facts.note(wishes);
  }
  if (direction.kind == place) {
    wishes.orders = direction.orders;
    wishes.replicas = direction.nodes;
    if (wishes.replicas.empty()) return facts.note(wishes);
    if (!can_be_replicas(wishes.replicas, status)) return Unexpected{rule_of_replicas(status)};
    if (!can_be_moved_to(wishes.replicas, noted->copies))
      return Unexpected{"replicas are moved only among three or more nodes that have the role journal"};
    return facts.note(wishes);
  }
  const NodeId node = direction.nodes.front();
  const cluster::NodeCard* card = status.replica.roster.card_of(node);
  if (!card) return Unexpected{fmt::format("the cluster has no node {}", node.value)};
  const bool is_for_services = direction.shard == cluster::kServiceShard;
  // A preferred leader would take the shard back.
  const bool has_preferred = wishes.orders.contains(cluster::kServiceShard);
  if ((direction.kind == lead && !has_preferred) ||
      ((direction.kind == lead || direction.kind == lead_shard) && is_for_services && status.gathers_leaders()))
    return move_service_shard(node, status, facts);
  if (direction.kind == lead || direction.kind == lead_shard) {
    const auto nodes = order_led_by(node, direction.shard, status);
    if (!nodes) return Unexpected{nodes.error()};
    return command_for({order, {}, {{direction.shard, *nodes}}}, status, facts);
  }
  if (direction.kind == undrain) {
    wishes.drained.erase(node);
    return facts.note(wishes);
  }
  wishes.drained.insert(node);
  if (std::ranges::includes(wishes.drained, noted->copies) || status.possible_keepers() == std::vector<NodeId>{node})
    return Unexpected{fmt::format("no other node could lead the shards in place of node {}", node.value)};
  return facts.note(wishes);
}

cluster::Wishes lasting_wishes(const cluster::MemberStatus& status) {
  cluster::Wishes wishes = status.wishes;
  std::erase_if(wishes.drained, [&](NodeId node) { return !status.replica.roster.card_of(node); });
  if (!can_be_replicas(wishes.replicas, status)) wishes.replicas.clear();
  std::erase_if(wishes.orders, [&](const auto& order) { return !can_be_replicas(order.second, status); });
  return wishes;
}

}  // namespace braid::member
