// Braid, Apache-2.0.
//
// Why a node does not serve yet, in words for its operator.
#pragma once

#include <fmt/format.h>

#include "actors/member/default_set.hpp"

namespace braid::member {

/// Before its first start. `founder`: another node, whose first start has to come before.
inline std::string awaited_for_start(const cluster::ReplicaStatus& catalog, std::optional<NodeId> founder) {
  if (!catalog.sentence.empty()) return catalog.sentence;
  if (catalog.phase == cluster::Phase::member && !catalog.leader)
    return "waiting for a majority of the cluster's voters";
  if (catalog.leader && catalog.roster.with_role(&cluster::Traits::is_journal).empty())
    return "waiting for a node that has the role journal";
  if (catalog.leader && founder)
    return fmt::format("waiting for the first start of node {}, which creates the shards", founder->value);
  return "the catalog is being read";
}

/// It is the only node that can lead the shards, and has not started the cluster's services.
inline std::string awaited_for_services(const cluster::DefaultSet& noted,
                                        const std::optional<cluster::LaneStatus>& lanes) {
  if (noted.copies.size() == 1 && lanes && lanes->without_copy > 0)
    return "this node is the shards' only voter, and its journals have lost entries: remove it with `braid node remove "
           "--force` to continue with another node's copy, or remove the other nodes to continue with what this one "
           "has";
  return "this node is about to lead the shards, and waits for a majority of their replicas";
}

}  // namespace braid::member
