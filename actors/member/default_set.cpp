// Braid, Apache-2.0.
#include "actors/member/default_set.hpp"

#include "cluster/nodes/steering.hpp"

namespace braid::member {
namespace {

using cluster::DefaultSet;

/// The most welcome come first.
std::vector<NodeId> final_keepers(const Situation& now) {
  const cluster::Roster& roster = now.catalog.roster;
  const DefaultSet& noted = now.noted;
  std::vector<NodeId> nodes = roster.with_role(&cluster::Traits::is_journal), chosen;
  std::ranges::sort(nodes, {}, [&](NodeId it) {
    return std::tuple(now.wishes.drained.contains(it), now.rank_in_wish(it), !noted.copies.contains(it),
                      !now.catalog.is_in_reach(it), !noted.keeps_any(it),
                      !now.catalog.members.is_voter(roster.card_of(it)->replica), it);
  });
  // A move of the cluster's services costs more than that of a replica.
  if (noted.copies.contains(now.service_leader) && is_welcome_to_lead(now, now.service_leader))
    chosen.push_back(now.service_leader);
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
  // A voter that has given up the role stays while the others would be too few to lose one.
  for (const NodeId node : noted.copies)
    if (chosen.size() < 3 && roster.card_of(node) && std::ranges::count(chosen, node) == 0) chosen.push_back(node);
  return chosen;
}

/// Nobody gets a replica of shards that may yet be created again, and nobody loses one.
bool has_voters(const Situation& now) {
  return has_majority_of_copies(now.catalog.roster, now.noted);
}

bool lacks_copies(NodeId node, const DefaultSet& noted, const std::vector<cluster::Borrower>& reports) {
  const auto report = std::ranges::find(reports, node, &cluster::Borrower::node);
  return report != reports.end() && report->generation == noted.generation && report->lacks_copies;
}

bool needs_new_generation(const Situation& now, const std::vector<cluster::Borrower>& reports) {
  const cluster::Roster& roster = now.catalog.roster;
  const DefaultSet& noted = now.noted;
  // Nothing can be lost yet. Another node simply takes the founder's place (member.cpp).
  if (!now.has_served && noted.copies.size() <= 1) return false;
  if (noted.copies.empty()) return !roster.card_of(noted.founder.node);
  if (!has_voters(now)) return true;
  // The copy of a node that does not vote may be the better one, so an operator has to remove one of the two first.
  return noted.copies.size() == 1 && roster.enrolled().size() == 1 &&
         lacks_copies(*noted.copies.begin(), noted, reports);
}

/// What one replica has is better than nothing. A voter that is left is waited for.
std::optional<cluster::ReplicaId> find_heir(const Situation& now) {
  const cluster::Roster& roster = now.catalog.roster;
  std::vector<NodeId> nodes;
  std::ranges::copy_if(now.noted.copies, std::back_inserter(nodes), [&](NodeId it) { return roster.card_of(it); });
  if (nodes.empty()) nodes = roster.with_role(&cluster::Traits::is_journal);
  std::erase_if(nodes, [&](NodeId it) { return !now.catalog.is_in_reach(it); });
  if (nodes.empty()) return std::nullopt;
  const NodeId heir = std::ranges::min(nodes, {}, [&](NodeId it) {
    return std::tuple(!now.noted.in_sync.contains(it), !now.noted.keeps_any(it), it != now.service_leader,
                      now.stalled.contains(it), !is_welcome_to_lead(now, it), it);
  });
  return roster.card_of(heir)->replica;
}

DefaultSet in_new_generation(const Situation& now, const std::vector<cluster::Borrower>& reports) {
  const DefaultSet& noted = now.noted;
  const auto founder = find_heir(now);
  if (!founder) return noted;
  // Each of two voters has all that was committed.
  const bool has_all = noted.copies.size() == 2 && noted.moving.empty() && noted.in_sync.contains(founder->node) &&
                       !lacks_copies(founder->node, noted, reports);
  DefaultSet next{*founder, !has_all, now.chance};
  next.first_producer = has_all ? noted.first_producer : now.next_producer;
  next.heirs = noted.heirs + (has_all ? 0 : 1);
  return next;
}

}  // namespace

std::map<NodeId, const cluster::Borrower*> reports_of_leaders(const cluster::Loans& loans,
                                                              const std::vector<cluster::Borrower>& reports) {
  std::map<NodeId, const cluster::Borrower*> all;
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value)
    if (!loans.set_of(shard)) all.try_emplace(loans.of(shard).leader);
  for (const cluster::Borrower& each : reports)
    if (all.contains(each.node) && each.followers && each.generation == loans.generation) all[each.node] = &each;
  return all;
}

DefaultSet next_default_set(const Situation& now, const cluster::Loans& loans,
                            const std::vector<cluster::Borrower>& reports) {
  if (needs_new_generation(now, reports)) return in_new_generation(now, reports);
  DefaultSet next = now.noted;
  std::optional<cluster::Followers> all;
  bool is_complete = true, is_second_behind = false;
  for (const auto& [leader, report] : reports_of_leaders(loans, reports)) {
    is_complete &= report != nullptr;
    if (!report) continue;
    all ? all->add(*report->followers) : void(all = report->followers);
    is_second_behind |= report->is_second_behind;
  }
  if (!all || all->voters.empty()) return next;
  // The shards of a leader that has not reported may have other members.
  if (is_complete) {
    next.copies = all->voters;
    next.moving = all->members;
    std::erase_if(next.moving, [&](NodeId node) { return next.copies.contains(node); });
  }
  next.in_sync = all->in_sync;
  std::erase_if(next.in_sync, [&](NodeId node) { return !next.copies.contains(node); });
  next.is_second_behind = is_second_behind;
  const std::size_t keepers = final_keepers(now).size();
  next.was_second_filled |= keepers == 2 && next.moving.size() == 1 && !next.is_second_behind;
  next.was_second_filled &= keepers >= 2 && next.copies.size() == 1;
  return next;
}

std::set<NodeId> keepers_in_the_end(const Situation& now) {
  if (!has_voters(now)) return {};
  const std::vector<NodeId> goal = final_keepers(now);
  return {goal.begin(), goal.end()};
}

std::set<NodeId> choose_keepers(const Situation& now) {
  if (!has_voters(now)) return {};
  const std::vector<NodeId> goal = final_keepers(now);
  std::set<NodeId> keepers = now.noted.copies;
  std::erase_if(keepers, [&](NodeId node) { return !now.catalog.roster.card_of(node); });
  if (keepers.size() > goal.size()) {
    const NodeId leaver =
        *std::ranges::find_if(keepers, [&](NodeId node) { return std::ranges::count(goal, node) == 0; });
    // A new voter is not in sync yet, and a move must not leave fewer that are.
    const auto catches_up = [&](NodeId node) {
      return !now.noted.in_sync.contains(node) && std::ranges::count(goal, node) > 0 && now.catalog.is_in_reach(node) &&
             !now.stalled.contains(node) && !now.may_never_catch_up(node);
    };
    if (!now.noted.in_sync.contains(leaver) || std::ranges::none_of(keepers, catches_up)) keepers.erase(leaver);
    return keepers;
  }
  const std::size_t most = std::max(goal.size(), keepers.size() + 1);
  for (const NodeId node : goal)
    if (keepers.size() < most) keepers.insert(node);
  return keepers;
}

bool has_majority_of_copies(const cluster::Roster& roster, const DefaultSet& noted, std::optional<NodeId> without) {
  const auto is_left = [&](NodeId node) { return node != without && roster.card_of(node); };
  return 2 * std::ranges::count_if(noted.copies, is_left) > std::ssize(noted.copies);
}

bool is_only_copy_gone(const cluster::Roster& roster, const DefaultSet& noted) {
  return noted.copies.size() <= 1 && roster.find(noted.founder) && !roster.is_enrolled(noted.founder);
}

std::optional<DefaultSet> as_follower_knows(std::optional<DefaultSet> noted, NodeId own,
                                            const std::optional<cluster::LaneStatus>& lanes) {
  if (!noted || (lanes && lanes->without_copy == 0)) return noted;
  noted->in_sync.erase(own);
  noted->is_second_behind |= noted->moving.contains(own);
  return noted;
}

cluster::LaneOrder order_for(const Situation& now, const cluster::Loans& loans, bool is_confirmed) {
  const cluster::ReplicaId own = now.catalog.replica;
  const DefaultSet& noted = now.noted;
  cluster::LaneOrder order{noted.generation, own, own == noted.founder && is_confirmed && noted.copies.empty(),
                           choose_keepers(now)};
  for (const auto replica : now.catalog.roster.enrolled()) order.enrolled.insert(replica.node);
  order.in_sync = noted.in_sync;
  order.is_second_in_sync = noted.was_second_filled && !noted.is_second_behind;
  const std::size_t wanted = std::min(now.replicas, now.catalog.roster.with_role(&cluster::Traits::is_journal).size());
  order.may_serve = now.has_served || 2 * noted.copies.size() > cluster::voters_among_keepers(wanted);
  order.rooms.keepers = {noted.copies, noted.in_sync};
  const auto is_short = [&](NodeId node) { return now.room_of(node) != DiskRoom::ample; };
  order.rooms.are_most_keepers_short = 2 * std::ranges::count_if(noted.copies, is_short) > std::ssize(noted.copies);
  for (const NodeId node : order.enrolled)
    if (now.catalog.is_in_reach(node) && !now.stalled.contains(node))
      (now.room_of(node) <= DiskRoom::low ? order.rooms.low : order.rooms.roomy).insert(node);
  for (const auto& [shard, generation] : loans.generations) {
    const cluster::ReplicaSet* set = loans.set_of(shard);
    order.foundings[shard] = {generation, set && set->found.voters.empty() && loans.of(shard).leader == own.node};
  }
  return order;
}

}  // namespace braid::member
