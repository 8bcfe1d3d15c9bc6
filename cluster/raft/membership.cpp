// Braid, Apache-2.0.
//
// Which memberships there can be, and the steps between them.
#include "cluster/raft/membership.hpp"

namespace braid::raft {

std::vector<ReplicaId> Membership::everybody() const {
  auto all = voters;
  for (const auto id : learners) all.push_back(id);
  return all;
}

bool Membership::is_valid() const {
  for (const auto* some : {&voters, &learners})
    for (const auto id : *some)
      if (std::ranges::count(voters, id.node, &ReplicaId::node) +
              std::ranges::count(learners, id.node, &ReplicaId::node) >
          1)
        return false;
  return !voters.empty();
}

std::optional<Membership> Membership::changed_by(MemberChange change, ReplicaId id) const {
  Membership changed = *this;
  switch (change) {
    case MemberChange::add_learner:
      changed.learners.push_back(id);
      break;
    case MemberChange::promote:
      if (std::erase(changed.learners, id) > 0) changed.voters.push_back(id);
      break;
    case MemberChange::demote:
      if (std::erase(changed.voters, id) > 0) changed.learners.push_back(id);
      break;
    case MemberChange::remove:
      std::erase(changed.learners, id);
      std::erase(changed.voters, id);
      break;
  }
  if (changed == *this || !changed.is_valid()) return std::nullopt;
  return changed;
}

}  // namespace braid::raft
