// Braid, Apache-2.0.
//
// Nobody who is enrolled and may vote loses a vote, but for the sake of racks: a cluster that has shrunk to two, or to
// four in one rack, keeps that many until it grows again.
#include "cluster/nodes/steering.hpp"

namespace braid::cluster {
namespace {

std::string_view rack_of(const Roster& roster, NodeId node) {
  const NodeCard* card = roster.card_of(node);
  return card ? card->traits.rack : std::string_view();
}

std::ptrdiff_t count_in_rack_of(const Roster& roster, NodeId node, const std::vector<NodeId>& nodes) {
  return std::ranges::count(nodes, rack_of(roster, node), [&](NodeId each) { return rack_of(roster, each); });
}

bool are_in_one_rack(const Roster& roster, const std::vector<NodeId>& nodes) {
  return nodes.empty() || count_in_rack_of(roster, nodes.front(), nodes) == std::ssize(nodes);
}

}  // namespace

std::vector<MemberStep> steps_towards(const Roster& roster, std::size_t voters, const raft::Membership& members,
                                      const std::function<bool(ReplicaId)>& is_alive) {
  using raft::MemberChange;
  std::vector<MemberStep> steps;
  const auto consider = [&](MemberChange change, ReplicaId id) {
    // A change is in force when it is appended: one that the living cannot commit would stop the cluster.
    const auto changed = members.changed_by(change, id);
    if (changed && changed->has_majority(is_alive)) steps.push_back({change, id});
  };
  for (const auto id : members.everybody())
    if (!roster.is_enrolled(id) && (members.is_learner(id) || !is_alive(id))) consider(MemberChange::remove, id);

  const auto enrolled = roster.enrolled();
  const auto may_vote = [&](ReplicaId id) { return roster.find(id)->card.traits.is_meta; };
  std::size_t voting = 0;
  for (const auto id : enrolled) {
    if (members.is_voter(id) && may_vote(id)) ++voting;
    if (!members.is_member(id)) consider(MemberChange::add_learner, id);
  }
  if (voting < voters)
    for (const auto id : enrolled)
      if (members.is_learner(id) && may_vote(id) && is_alive(id)) consider(MemberChange::promote, id);

  if (!steps.empty()) return steps;
  // Who has given up the role comes back as a learner, once there are enough others.
  for (const auto id : members.voters)
    if (!roster.is_enrolled(id) || (!may_vote(id) && voting >= 3)) consider(MemberChange::remove, id);
  return steps;
}

std::vector<NodeId> spread_over_racks(const Roster& roster, std::vector<NodeId> chosen, std::vector<NodeId> candidates,
                                      std::size_t count) {
  std::erase_if(candidates, [&](NodeId node) { return std::ranges::count(chosen, node) > 0; });
  while (chosen.size() < count && !candidates.empty()) {
    const auto next =
        std::ranges::min_element(candidates, {}, [&](NodeId node) { return count_in_rack_of(roster, node, chosen); });
    chosen.push_back(*next);
    candidates.erase(next);
  }
  return chosen;
}

std::vector<MemberStep> steps_of_catalog(const Roster& roster, const raft::Membership& members, ReplicaId leader,
                                         const std::set<NodeId>& drained,
                                         const std::function<bool(ReplicaId)>& is_alive) {
  using raft::MemberChange;
  const std::vector<NodeId> able = roster.with_role(&Traits::is_meta);
  const std::size_t wanted = voters_among(able.size());
  const auto replica_of = [&](NodeId node) { return roster.card_of(node)->replica; };
  std::vector<NodeId> voters, learners;
  for (const NodeId node : able) {
    const ReplicaId id = replica_of(node);
    if (members.is_voter(id)) voters.push_back(node);
    if (members.is_learner(id) && is_alive(id) && !drained.contains(node)) learners.push_back(node);
  }
  const auto crowd_at = [&](NodeId node) { return count_in_rack_of(roster, node, voters); };
  std::ranges::stable_sort(learners, {}, crowd_at);

  if (auto steps = steps_towards(roster, wanted, members, is_alive); !steps.empty()) {
    // Promotions are the last of them. One who is drained gets a vote only for want of others.
    std::ranges::stable_sort(steps, {}, [&](const MemberStep& step) {
      if (step.change != MemberChange::promote) return std::ptrdiff_t{-1};
      return std::ranges::find(learners, step.replica.node) - learners.begin();
    });
    return steps;
  }
  if (wanted < 3 || voters.size() != members.voters.size() || are_in_one_rack(roster, able)) return {};

  // The number is even then, and one fewer has as many to spare, whoever goes. The leader stays: no election is needed.
  if (voters.size() > wanted) {
    std::ranges::stable_sort(voters, {}, [&](NodeId node) {
      return std::tuple(replica_of(node) != leader, !is_alive(replica_of(node)), drained.contains(node));
    });
    return {{MemberChange::demote, replica_of(spread_over_racks(roster, {}, voters, voters.size()).back())}};
  }
  // Not while a voter is missed: the majority would depend on the newcomer at once.
  if (learners.empty() || !std::ranges::all_of(members.voters, is_alive)) return {};
  const auto is_crowded = [&](NodeId voter) { return crowd_at(voter) >= crowd_at(learners.front()) + 2; };
  if (std::ranges::none_of(voters, is_crowded)) return {};
  return {{MemberChange::promote, replica_of(learners.front())}};
}

std::optional<std::string> indispensable_rack(const Roster& roster, const raft::Membership& members) {
  std::vector<NodeId> nodes;
  for (const ReplicaId id : roster.enrolled()) nodes.push_back(id.node);
  if (members.voters.size() < 3 || are_in_one_rack(roster, nodes)) return std::nullopt;
  for (const ReplicaId voter : members.voters)
    if (const auto rack = rack_of(roster, voter.node);
        !members.has_majority([&](ReplicaId id) { return rack_of(roster, id.node) != rack; }))
      return std::string(rack);
  return std::nullopt;
}

}  // namespace braid::cluster
