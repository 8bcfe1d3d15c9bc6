// Braid, Apache-2.0.
#include "actors/member/appointment.hpp"

namespace braid::member {
namespace {

using cluster::DataNode;
using cluster::ReplicaId;

std::optional<ReplicaId> find_enrolled(const cluster::Roster& roster, NodeId node) {
  for (const ReplicaId each : roster.enrolled())
    if (each.node == node) return each;
  return std::nullopt;
}

/// One of these that is in reach and not the data node. The catalog's leader takes itself last: when a node dies that
/// leads both, an election has to come first.
std::optional<ReplicaId> find_successor(const Situation& now, const std::set<NodeId>& nodes) {
  const ReplicaId own = now.catalog.replica;
  for (const NodeId node : nodes)
    if (node != now.noted.replica.node && now.catalog.peers.contains(node))
      if (const auto found = find_enrolled(now.catalog.roster, node)) return found;
  if (nodes.contains(own.node) && own.node != now.noted.replica.node) return own;
  return std::nullopt;
}

DataNode passed_to(ReplicaId successor, DataNode noted) {
  noted.in_sync.erase(noted.replica.node);
  noted.replica = successor;
  noted.is_heir = false;
  return noted;
}

DataNode as_data_node(const Situation& now) {
  DataNode next = now.noted;
  // Another node's copy may be the better one, though it does not vote, and would be cleared: an operator has to
  // choose.
  const bool is_alone_and_broken = now.catalog.roster.enrolled().size() == 1 && is_only_voter_broken(next, now.lanes);
  if (!next.copies.empty() && (is_alone_and_broken || !has_majority_of_copies(now.catalog.roster, next)))
    return {next.replica, !now.serves, now.chance};
  if (now.lanes && now.lanes->leads_all) {
    next.copies = now.lanes->voters;
    next.in_sync = now.lanes->in_sync;
  }
  if (now.makes_way || (now.lanes && !now.lanes->damaged.empty()))
    if (const auto successor = find_successor(now, next.in_sync)) return passed_to(*successor, next);
  return next;
}

DataNode as_catalog_leader(const Situation& now) {
  const DataNode& noted = now.noted;
  if (noted.copies.size() > 1 && has_majority_of_copies(now.catalog.roster, noted)) {
    if (!now.misses_data_node && now.catalog.roster.is_enrolled(noted.replica)) return noted;
    // Also with its own id: it has come back empty, and gets its copies from the others.
    for (const auto* nodes : {&noted.in_sync, &noted.copies})
      if (const auto successor = find_successor(now, *nodes)) return passed_to(*successor, noted);
    return noted;
  }
  if (find_enrolled(now.catalog.roster, noted.replica.node)) return noted;
  // An operator has given the majority up. What one copy has is better than nothing.
  const auto heir = find_successor(now, noted.copies);
  const auto is_left = [&](NodeId node) { return find_enrolled(now.catalog.roster, node).has_value(); };
  if (!heir && std::ranges::any_of(noted.copies, is_left)) return noted;
  return {heir.value_or(now.catalog.replica), true, now.chance};
}

}  // namespace

DataNode next_appointment(const Situation& now) {
  if (!now.catalog.roster.is_enrolled(now.catalog.replica)) return now.noted;
  if (now.noted.replica == now.catalog.replica) return as_data_node(now);
  return now.catalog.leader == now.catalog.replica ? as_catalog_leader(now) : now.noted;
}

bool is_only_voter_broken(const DataNode& noted, const std::optional<cluster::LaneStatus>& lanes) {
  return noted.copies.size() == 1 && lanes && lanes->without_copy > 0;
}

std::set<NodeId> choose_keepers(const cluster::ReplicaStatus& catalog, const DataNode& noted) {
  // Nobody gets a copy of shards that may yet be founded once more.
  if (noted.copies.empty()) return {};
  std::vector<ReplicaId> nodes = catalog.roster.enrolled();
  std::ranges::sort(nodes, {}, [&](ReplicaId it) {
    return std::tuple(it.node != noted.replica.node, !noted.copies.contains(it.node), !catalog.members.is_voter(it),
                      it.node);
  });
  std::set<NodeId> keepers;
  for (const ReplicaId each : nodes)
    if (keepers.size() < cluster::copies_of_a_shard) keepers.insert(each.node);
  return keepers;
}

bool has_majority_of_copies(const cluster::Roster& roster, const DataNode& noted, std::optional<NodeId> without) {
  const auto is_left = [&](NodeId node) { return node != without && find_enrolled(roster, node); };
  return 2 * std::ranges::count_if(noted.copies, is_left) > std::ssize(noted.copies);
}

}  // namespace braid::member
