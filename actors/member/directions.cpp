// Braid, Apache-2.0.
#include "actors/member/directions.hpp"

#include <fmt/core.h>

#include "actors/member/appointment.hpp"
#include "cluster/nodes/common_version.hpp"

namespace braid::member {
namespace {

constexpr const char* kNeededAtHome = "the data node needs this partition's shard, so only the keepers have it";

std::string rule_of_replicas(const cluster::MemberStatus& status) {
  return fmt::format(
      "all partitions have {} replicas, on different nodes that have the role journal and are not drained",
      status.wanted_copies());
}

bool can_be_replicas(const std::vector<NodeId>& nodes, const cluster::MemberStatus& status, std::size_t guests = 0) {
  const auto is_wished_once = [&](NodeId node) { return std::ranges::count(nodes, node) == 1; };
  return nodes.size() >= status.wanted_copies() && nodes.size() <= status.wanted_copies() + guests &&
         std::ranges::count_if(status.possible_keepers(), is_wished_once) == std::ssize(nodes);
}

/// The second of two gets no vote, and nobody gives up a copy to leave fewer than three (appointment.cpp).
bool can_be_moved_to(const std::vector<NodeId>& nodes, const std::set<NodeId>& copies) {
  return nodes.size() >= 3 || std::ranges::is_permutation(nodes, copies);
}

Outcome<std::string> check_order(ShardId shard, const std::vector<NodeId>& nodes, const std::set<NodeId>& copies,
                                 const cluster::MemberStatus& status) {
  if (!nodes.empty() && std::ranges::is_permutation(nodes, status.wishes.replicas)) return ok;
  if (status.is_reassigning() || !cluster::is_order_of(copies, nodes))
    return Unexpected{"the replicas of all partitions are being moved"};
  if (const auto guest = cluster::guest_in_order(copies, nodes)) {
    if (status.replica.roster.version() < cluster::version_of_guests) return Unexpected{"first upgrade all nodes"};
    if (!status.wishes.replicas.empty())
      return Unexpected{"behind a move there are no guests until `braid cluster rebalance`"};
    if (std::ranges::count(status.possible_keepers(), *guest) == 0)
      return Unexpected{fmt::format("node {} is none that has the role journal and is not drained", guest->value)};
    if (!status.loans->of(shard).borrower && cluster::guest_of(status.loans->guests, shard) != guest)
      return Unexpected{kNeededAtHome};
  }
  if (!can_be_replicas(nodes, status, 1))
    return Unexpected{"one of the keepers is missing, is drained, or has given up the role journal"};
  return ok;
}

/// The same where shards are kept apart.
Outcome<std::string> check_set(ShardId shard, const std::vector<NodeId>& nodes, const std::set<NodeId>& copies,
                               const cluster::MemberStatus& status) {
  if (!can_be_replicas(nodes, status)) return Unexpected{rule_of_replicas(status)};
  const cluster::ReplicaSet* set = status.loans->set_of(shard);
  if ((!status.loans->of(shard).borrower || (set && set->is_recalled)) && !cluster::is_order_of(copies, nodes))
    return Unexpected{kNeededAtHome};
  return ok;
}

}  // namespace

Result<Bytes, std::string> command_for(const cluster::Direction& direction, const cluster::MemberStatus& status,
                                       const cluster::Facts& facts) {
  using enum cluster::Direction::Kind;
  if (status.replica.roster.version() < cluster::version_of_wishes) return Unexpected{"first upgrade all nodes"};
  const auto noted = facts.data_node();
  if (!noted) return Unexpected{"the shards are not founded yet"};
  cluster::Wishes wishes = facts.wishes();
  if (direction.kind == order) {
    for (const auto& [shard, nodes] : direction.orders) {
      const auto checked = status.keeps_apart() ? check_set(shard, nodes, noted->copies, status)
                                                : check_order(shard, nodes, noted->copies, status);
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
  if (direction.kind == lead) {
    if (node == noted->replica.node) return facts.note(*noted);
    if (!card->traits.is_journal) return Unexpected{fmt::format("node {} does not have the role journal", node.value)};
    if (status.lacks_kafka(node) && !status.lacks_kafka(noted->replica.node))
      return Unexpected{fmt::format("node {} lacks a port for Kafka that another has", node.value)};
    if (noted->in_sync.contains(node) && !wishes.drained.contains(node))
      return facts.note(passed_to(card->replica, *noted));
    return Unexpected{fmt::format("node {} is drained, does not vote in the shards, or is not in sync", node.value)};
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
  std::erase_if(wishes.orders, [&](const auto& order) { return !can_be_replicas(order.second, status, 1); });
  return wishes;
}

}  // namespace braid::member
