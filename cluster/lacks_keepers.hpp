// Braid, Apache-2.0.
//
// Among more than three nodes there are two majorities: of the catalog's voters, and of the shards' keepers. A node
// promises nothing without either.
#pragma once

#include <algorithm>

#include "cluster/member_link.hpp"

namespace braid::cluster {

/// Not at a tie, and who is on its way in counts: while keepers change, the catalog is a step behind the shards.
inline bool lacks_keepers(const MemberStatus& status) {
  if (!status.default_set || status.default_set->copies.size() < 2) return false;
  const auto is_there = [&](NodeId node) { return status.is_in_reach(node); };
  const auto is_missed = [&](NodeId node) { return !is_there(node) && status.replica.roster.card_of(node); };
  using std::ranges::count_if;
  return count_if(status.default_set->copies, is_missed) >
         count_if(status.default_set->copies, is_there) + count_if(status.default_set->moving, is_there);
}

/// Shards that are kept apart have majorities of their own, and go on without the keepers.
inline bool reaches_both_majorities(const MemberStatus& status) {
  return status.reaches_majority() && (!lacks_keepers(status) || !status.loans->apart.empty());
}

}  // namespace braid::cluster
