// Braid, Apache-2.0.
//
// Who belongs to a group: its "configuration". It changes by one replica at a time, so that any majority before a
// change has a voter in common with any majority after it (§4.1).
#pragma once

#include <algorithm>
#include <vector>

#include "cluster/raft/types.hpp"

namespace braid::raft {

/// Nobody joins as a voter (§4.2.1). Who is demoted is a member throughout, which who is removed and added is not.
enum class MemberChange { add_learner, promote, demote, remove };

struct Membership {
  std::vector<ReplicaId> voters;
  std::vector<ReplicaId> learners{};

  bool is_voter(ReplicaId id) const { return std::count(voters.begin(), voters.end(), id) > 0; }
  bool is_learner(ReplicaId id) const { return std::count(learners.begin(), learners.end(), id) > 0; }
  bool is_member(ReplicaId id) const { return is_voter(id) || is_learner(id); }
  std::vector<ReplicaId> everybody() const;

  /// Whether the voters for whom `agrees(id)` holds are a quorum.
  template <class Agrees>
  bool has_majority(Agrees agrees) const {
    return 2 * std::count_if(voters.begin(), voters.end(), agrees) > std::ssize(voters);
  }

  /// Somebody votes, and no node has two replicas: it would take two votes down with it.
  bool is_valid() const;
  /// Nothing if the change does not apply to that replica, or leaves no valid membership.
  std::optional<Membership> changed_by(MemberChange change, ReplicaId id) const;

  friend bool operator==(const Membership&, const Membership&) = default;
};

}  // namespace braid::raft
