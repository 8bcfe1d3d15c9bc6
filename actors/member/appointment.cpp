// Braid, Apache-2.0.
#include "actors/member/appointment.hpp"

#include "cluster/nodes/steering.hpp"

namespace braid::member {
namespace {

using cluster::DataNode;
using cluster::ReplicaId;

/// Room that a low disk makes at once, by snapshots and retention, ends nobody's connection.
constexpr std::int64_t kMakesRoomForMs = 2000;

/// Its place among the wished replicas, or one behind them.
std::ptrdiff_t rank_in_wish(const Situation& now, NodeId node) {
  return std::ranges::find(now.wishes.replicas, node) - now.wishes.replicas.begin();
}

bool may_never_catch_up(const Situation& now, NodeId node) {
  return now.room_of(node) <= DiskRoom::low && !now.noted.in_sync.contains(node);
}

/// One of these that is in reach and not the data node. The catalog's leader takes itself last: when a node dies that
/// leads both, an election has to come first.
std::optional<ReplicaId> find_successor(const Situation& now, const std::ranges::range auto& nodes) {
  std::vector<ReplicaId> able;
  for (const NodeId node : nodes)
    if (const auto* card = now.catalog.roster.card_of(node);
        card && node != now.noted.replica.node && now.catalog.is_in_reach(node))
      able.push_back(card->replica);
  if (able.empty()) return std::nullopt;
  return std::ranges::min(able, {}, [&](ReplicaId it) {
    return std::tuple(may_never_catch_up(now, it.node), now.stalled.contains(it.node), now.unfit.contains(it.node),
                      !is_welcome_to_lead(now, it.node), now.without_kafka.contains(it.node), it.node != now.wished,
                      -static_cast<int>(now.room_of(it.node)), rank_in_wish(now, it.node),
                      it.node == now.catalog.replica.node);
  });
}

std::optional<ReplicaId> find_among_copies(const Situation& now) {
  const auto in_sync = find_successor(now, now.noted.in_sync);
  return in_sync ? in_sync : find_successor(now, now.noted.copies);
}

/// The most welcome first.
std::vector<NodeId> final_keepers(const Situation& now) {
  const cluster::Roster& roster = now.catalog.roster;
  const DataNode& noted = now.noted;
  std::vector<NodeId> nodes = roster.with_role(&cluster::Traits::is_journal), chosen{noted.replica.node};
  std::ranges::sort(nodes, {}, [&](NodeId it) {
    return std::tuple(now.wishes.drained.contains(it), rank_in_wish(now, it), !noted.copies.contains(it),
                      !now.catalog.is_in_reach(it), !noted.keeps_any(it),
                      !now.catalog.members.is_voter(roster.card_of(it)->replica), it);
  });
  const auto take_if = [&](const auto& is_fit) {
    for (const NodeId node : nodes)
      if (chosen.size() < now.replicas && std::ranges::count(chosen, node) == 0 && is_fit(node)) chosen.push_back(node);
  };
  take_if([&](NodeId node) { return !now.wishes.replicas.empty() && is_welcome_to_lead(now, node); });
  std::vector<NodeId> ready = nodes;
  std::erase_if(ready, [&](NodeId node) {
    return now.wishes.drained.contains(node) || !(noted.copies.contains(node) || now.catalog.is_in_reach(node));
  });
  chosen = cluster::spread_over_racks(roster, chosen, ready, now.replicas);
  take_if([](NodeId) { return true; });
  // Nor does a node that has given up the role leave fewer than can lose one.
  for (const NodeId node : noted.copies)
    if (chosen.size() < 3 && roster.card_of(node) && std::ranges::count(chosen, node) == 0) chosen.push_back(node);
  return chosen;
}

/// A data node whose disk is low lets its clients go only if publishers can then go on for a while.
bool gains_room(const Situation& now, const DataNode& next) {
  const auto is_ample = [&](NodeId node) {
    return node != next.replica.node && now.catalog.is_in_reach(node) && now.room_of(node) == DiskRoom::ample;
  };
  return now.low_for_ms >= kMakesRoomForMs &&
         2 * std::ranges::count_if(next.in_sync, is_ample) > std::ssize(next.copies);
}

/// Kafka's clients need a port at the data node itself; others are passed on to it.
bool gains_kafka(const Situation& now, NodeId successor) {
  return now.without_kafka.contains(now.noted.replica.node) && !now.without_kafka.contains(successor) &&
         now.room_of(successor) > DiskRoom::low;
}

DataNode founded_anew(const Situation& now, ReplicaId by, bool is_heir) {
  DataNode next{by, is_heir, now.chance};
  next.first_producer = is_heir ? now.next_producer : now.noted.first_producer;
  next.heirs = now.noted.heirs + (is_heir ? 1 : 0);
  return next;
}

DataNode as_data_node(const Situation& now) {
  DataNode next = now.noted;
  // Another node's copy may be the better one, though it does not vote, and would be cleared: an operator has to
  // choose.
  const bool is_alone_and_broken = now.catalog.roster.enrolled().size() == 1 && is_only_voter_broken(next, now.lanes);
  if (!next.copies.empty() && (is_alone_and_broken || !has_majority_of_copies(now.catalog.roster, next)))
    return founded_anew(now, next.replica,
                        !now.serves || (now.lanes && !(now.lanes->ending.empty() && now.lanes->lost_lead.empty())));
  if (now.lanes && now.lanes->leads_all && now.lanes->own) {
    cluster::Followers all = *now.lanes->own;
    if (now.of_loans) all.add(*now.of_loans);
    next.copies = std::move(all.voters);
    next.in_sync = std::move(all.in_sync);
    next.moving = std::move(all.members);
    std::erase_if(next.moving, [&](NodeId node) { return next.copies.contains(node); });
    next.is_second_behind = now.lanes->is_second_behind;
    const std::size_t keepers = final_keepers(now).size();
    next.was_second_filled |= keepers == 2 && next.moving.size() == 1 && !next.is_second_behind;
    next.was_second_filled &= keepers >= 2 && next.copies.size() == 1;
  }
  // It may be waiting for copies that it has no room for.
  if (!now.serves && now.low_for_ms >= kMakesRoomForMs && now.lanes && now.lanes->without_copy > 0)
    if (const auto other = find_among_copies(now); other && !may_never_catch_up(now, other->node))
      return passed_to(*other, next);
  const auto successor = find_successor(now, next.in_sync);
  if (!successor) return next;
  // Behind its stop any other serves sooner than it could itself.
  const bool is_planned = successor->node == now.wished || !is_welcome_to_lead(now, next.replica.node) ||
                          gains_room(now, next) || gains_kafka(now, successor->node) ||
                          (now.has_stopped && now.wished != next.replica.node);
  const bool is_worse = now.unfit.contains(successor->node) && !now.unfit.contains(next.replica.node);
  const bool is_relieved = is_planned && !now.stops_first && is_welcome_to_lead(now, successor->node) && !is_worse;
  const bool has_damage = now.lanes && !now.lanes->damaged.empty();
  return now.makes_way || now.has_disk_failed || has_damage || is_relieved ? passed_to(*successor, next) : next;
}

/// The data node is in reach. Its lease may last, so the successor waits that out (succession.hpp).
DataNode unless_unfit(const Situation& now) {
  const NodeId present = now.noted.replica.node;
  if (!now.unfit.contains(present)) return now.noted;
  const bool is_outsider = !now.stalled.contains(present);
  // One that does not serve may have called those keepers behind that it has lost.
  const auto successor =
      is_outsider && !now.is_served ? find_among_copies(now) : find_successor(now, now.noted.in_sync);
  if (!successor || now.unfit.contains(successor->node) || may_never_catch_up(now, successor->node)) return now.noted;
  if (is_outsider && now.is_served && !is_welcome_to_lead(now, successor->node)) return now.noted;
  return passed_to(*successor, now.noted);
}

DataNode as_catalog_leader(const Situation& now) {
  const DataNode& noted = now.noted;
  if (noted.copies.size() > 1 && has_majority_of_copies(now.catalog.roster, noted)) {
    if (!now.misses_data_node && now.catalog.roster.is_enrolled(noted.replica)) return unless_unfit(now);
    // Also with its own id: it has come back empty, and gets its copies from the others.
    const auto successor = find_among_copies(now);
    return successor ? passed_to(*successor, noted) : noted;
  }
  if (now.catalog.roster.card_of(noted.replica.node)) return noted;
  // An operator has given the majority up. What one copy has is better than nothing.
  const auto is_left = [&](NodeId node) { return now.catalog.roster.card_of(node) != nullptr; };
  const auto heir = std::ranges::any_of(noted.copies, is_left)
                        ? find_among_copies(now)
                        : find_successor(now, now.catalog.roster.with_role(&cluster::Traits::is_journal));
  return heir ? founded_anew(now, *heir, true) : noted;
}

}  // namespace

bool is_welcome_to_lead(const Situation& now, NodeId node) {
  const cluster::NodeCard* card = now.catalog.roster.card_of(node);
  return card && card->traits.is_journal && !now.wishes.drained.contains(node) &&
         (now.wishes.replicas.empty() || std::ranges::count(now.wishes.replicas, node) > 0);
}

bool is_lease_over(const cluster::ReplicaStatus& catalog, NodeId node, std::optional<std::int64_t> pulsed_at_ms,
                   std::int64_t now_ms) {
  constexpr std::int64_t kBehindPulseMs = 2000;  // the 400 until the next, the lease, and a tick
  return !pulsed_at_ms || now_ms >= *pulsed_at_ms + kBehindPulseMs || does_port_refuse(catalog, node);
}

DataNode next_appointment(const Situation& now) {
  if (!now.catalog.roster.is_enrolled(now.catalog.replica)) return now.noted;
  if (now.noted.replica == now.catalog.replica) return as_data_node(now);
  return now.catalog.leader == now.catalog.replica ? as_catalog_leader(now) : now.noted;
}

DataNode passed_to(ReplicaId successor, DataNode noted) {
  noted.in_sync.erase(noted.replica.node);
  noted.replica = successor;
  noted.is_heir = false;
  return noted;
}

bool is_only_voter_broken(const DataNode& noted, const std::optional<cluster::LaneStatus>& lanes) {
  return noted.copies.size() == 1 && lanes && lanes->without_copy > 0;
}

bool is_only_copy_gone(const cluster::Roster& roster, const DataNode& noted) {
  return noted.copies.size() <= 1 && roster.find(noted.replica) && !roster.is_enrolled(noted.replica);
}

std::optional<DataNode> as_follower_knows(std::optional<DataNode> noted, NodeId own,
                                          const std::optional<cluster::LaneStatus>& lanes) {
  if (!noted || (lanes && lanes->without_copy == 0)) return noted;
  noted->in_sync.erase(own);
  noted->is_second_behind |= noted->moving.contains(own);
  return noted;
}

std::set<NodeId> keepers_in_the_end(const Situation& now) {
  if (now.noted.copies.empty() || !now.catalog.roster.card_of(now.noted.replica.node)) return {};
  const std::vector<NodeId> goal = final_keepers(now);
  return {goal.begin(), goal.end()};
}

std::set<NodeId> choose_keepers(const Situation& now) {
  // Nobody gets a copy of shards that may yet be founded once more, and nobody loses one for a leader that is gone.
  if (now.noted.copies.empty() || !now.catalog.roster.card_of(now.noted.replica.node)) return {};
  const std::vector<NodeId> goal = final_keepers(now);
  std::set<NodeId> keepers = now.noted.copies;
  std::erase_if(keepers, [&](NodeId node) { return !now.catalog.roster.card_of(node); });
  if (keepers.size() > goal.size()) {
    const NodeId leaver =
        *std::ranges::find_if(keepers, [&](NodeId node) { return std::ranges::count(goal, node) == 0; });
    // To vote is not yet to be in sync, and a move is not to leave fewer that are.
    const auto catches_up = [&](NodeId node) {
      return !now.noted.in_sync.contains(node) && std::ranges::count(goal, node) > 0 && now.catalog.is_in_reach(node) &&
             !now.stalled.contains(node) && !may_never_catch_up(now, node);
    };
    if (!now.noted.in_sync.contains(leaver) || std::ranges::none_of(keepers, catches_up)) keepers.erase(leaver);
    return keepers;
  }
  const std::size_t most = std::max(goal.size(), keepers.size() + 1);
  for (const NodeId node : goal)
    if (keepers.size() < most) keepers.insert(node);
  return keepers;
}

cluster::LaneOrder order_for(const Situation& now, const cluster::Loans& loans, bool is_confirmed) {
  const ReplicaId own = now.catalog.replica, data_node = now.noted.replica;
  const bool leads = own == data_node && (is_confirmed || now.serves);
  cluster::LaneOrder order{now.noted.generation, own, std::nullopt, leads && now.noted.copies.empty(),
                           choose_keepers(now)};
  if (leads || own.node != data_node.node) order.leader = data_node.node;
  for (const auto replica : now.catalog.roster.enrolled()) order.enrolled.insert(replica.node);
  // Only a data node that leads all shards corrects who is in sync, and it may need a low disk to get there.
  if (now.is_served) order.rooms.keepers = {now.noted.copies, now.noted.in_sync};
  const auto is_short = [&](NodeId node) { return now.room_of(node) != DiskRoom::ample; };
  order.rooms.are_most_keepers_short =
      2 * std::ranges::count_if(now.noted.copies, is_short) > std::ssize(now.noted.copies);
  for (const NodeId node : order.enrolled)
    if (now.catalog.is_in_reach(node) && !now.stalled.contains(node))
      (now.room_of(node) <= DiskRoom::low ? order.rooms.low : order.rooms.roomy).insert(node);
  for (const auto& [shard, generation] : loans.generations) {
    const cluster::ReplicaSet* set = loans.set_of(shard);
    order.foundings[shard] = {generation, set && set->found.voters.empty() && loans.of(shard).borrower == own.node};
  }
  return order;
}

bool has_majority_of_copies(const cluster::Roster& roster, const DataNode& noted, std::optional<NodeId> without) {
  const auto is_left = [&](NodeId node) { return node != without && roster.card_of(node); };
  return 2 * std::ranges::count_if(noted.copies, is_left) > std::ssize(noted.copies);
}

}  // namespace braid::member
