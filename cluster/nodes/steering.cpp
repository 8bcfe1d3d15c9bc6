// Braid, Apache-2.0.
//
// Nobody who is enrolled and may vote loses a vote: a cluster that has shrunk to four or two keeps that many until it
// grows again.
#include "cluster/nodes/steering.hpp"

namespace braid::cluster {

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

}  // namespace braid::cluster
