// Braid, Apache-2.0.
//
// From who is a member to who should be, one step at a time. A living replica is moved by adding before removing, a
// dead one by removing before adding: either way the majority is never harder to get than it was.
#pragma once

#include <functional>

#include "cluster/nodes/roster.hpp"
#include "cluster/raft/membership.hpp"

namespace braid::cluster {

/// An even number survives no more failures than the odd one below it.
constexpr std::size_t voters_among(std::size_t nodes) {
  return nodes >= 5 ? 5 : nodes >= 3 ? 3 : 1;
}

struct MemberStep {
  raft::MemberChange change;
  ReplicaId replica;
};

/// The steps that are right now, the most urgent first. The leader takes the first that Raft does not refuse. All that
/// are enrolled become members, and `voters` of those that may vote become voters.
std::vector<MemberStep> steps_towards(const Roster& roster, std::size_t voters, const raft::Membership& members,
                                      const std::function<bool(ReplicaId)>& is_alive);

}  // namespace braid::cluster
