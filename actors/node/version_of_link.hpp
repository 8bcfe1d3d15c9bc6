// Braid, Apache-2.0.
//
// The version that all nodes speak, as a node's member of the cluster has shown it last.
#pragma once

#include "cluster/member_link.hpp"
#include "cluster/nodes/common_version.hpp"

namespace braid {

inline cluster::CommonVersion common_version_at(std::shared_ptr<const cluster::MemberLink> link) {
  return {[link = std::move(link)] {
    const auto status = link->status();
    return status ? status->replica.roster.version() : std::uint16_t{0};
  }};
}

}  // namespace braid
