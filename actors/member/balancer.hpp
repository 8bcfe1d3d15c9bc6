// Braid, Apache-2.0.
//
// The balancer: one pure function that says who leads and who replicates each shard next. The catalog's leader runs it
// (placement.hpp). It serves these in order:
//
//   1. New epochs for the shards of a node that has restarted.
//   2. The replica sets (replica_sets.hpp): lost replicas, drains, operators' requests, racks, and even numbers.
//   3. Shards without a fit leader.
//   4. The leaders that operators have asked for.
//   5. Even numbers of leaders, in batches. Shard 0 and shards with records only in memory do not move for that.
//
// Each shard of the voters has a usual leader, which depends only on its number. So neighbouring shards, which hold the
// partitions of one topic or of the coordinators, have different leaders, and a failure moves no other node's shard.
#pragma once

#include "actors/member/fitness.hpp"
#include "cluster/shard_move.hpp"

namespace braid::member {

/// So many leaders move at once only for the sake of even numbers.
inline constexpr std::size_t kLeadersOfBatch = 32;

/// Returns the next assignments, or the same ones. `loans` has a place for each shard, and `epoch` is greater than any
/// that was given out.
cluster::Loans balance(const cluster::Loans& loans, const Fitness& fitness, LeaderEpoch epoch);

/// Returns where `balance` leads if every step succeeds and nothing else happens. The voters become `fitness.voters`.
std::vector<cluster::ShardMove> plan_moves(const cluster::Loans& loans, Fitness fitness,
                                           const cluster::DefaultSet& noted);

}  // namespace braid::member
