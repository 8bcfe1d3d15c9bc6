// Braid, Apache-2.0.
//
// From an operator's word to the command that puts it into the catalog. Pure; balancer.hpp makes the shards follow.
#pragma once

#include "cluster/member_link.hpp"

namespace braid::member {

/// `status` and `facts` are of one moment behind a read index. The error is a sentence.
Result<Bytes, std::string> command_for(const cluster::Direction& direction, const cluster::MemberStatus& status,
                                       const cluster::Facts& facts);

/// Without what cannot be had any more: nodes that were removed, replicas that were drained or are too few.
cluster::Wishes lasting_wishes(const cluster::MemberStatus& status);

}  // namespace braid::member
