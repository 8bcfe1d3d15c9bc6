// Braid, Apache-2.0.
//
// Why a node does not serve yet, in words for its operator.
#pragma once

#include <fmt/format.h>

#include "actors/member/appointment.hpp"

namespace braid::member {

/// Before its first start. `founder`: another node, whose first start has to come before.
inline std::string awaited_for_start(const cluster::ReplicaStatus& catalog, std::optional<NodeId> founder) {
  if (!catalog.sentence.empty()) return catalog.sentence;
  if (catalog.phase == cluster::Phase::member && !catalog.leader)
    return "waiting for a majority of the cluster's voters";
  if (catalog.leader && catalog.roster.with_role(&cluster::Traits::is_journal).empty())
    return "waiting for a node that has the role journal";
  if (catalog.leader && founder)
    return fmt::format("waiting for the first start of node {}, which is to have the messages", founder->value);
  return "the catalog is being read";
}

/// It is noted as the data node, and has no residents.
inline std::string awaited_for_promotion(const cluster::DataNode& noted,
                                         const std::optional<cluster::LaneStatus>& lanes) {
  if (is_only_voter_broken(noted, lanes))
    return "this node alone votes in the shards, and its journals have lost entries: `braid node remove --force` "
           "this node, and another goes on with its copy; or remove the others, and this one goes on with what it "
           "has";
  return "this node is to lead the shards, and waits for a majority of their replicas";
}

}  // namespace braid::member
