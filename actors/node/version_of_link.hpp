// Braid, Apache-2.0.
//
// The version that all nodes speak, as a node's member of the cluster has shown it last.
#pragma once

#include <atomic>

#include "cluster/member_link.hpp"
#include "cluster/nodes/common_version.hpp"

namespace braid {

inline cluster::CommonVersion common_version_at(std::shared_ptr<const cluster::MemberLink> link) {
  // While the catalog's storage fails there is no roster, and 0 would allow all that a node alone may do.
  cluster::CommonVersion common{[link = std::move(link), last = std::make_shared<std::atomic<std::uint16_t>>(0)] {
    const auto status = link->status();
    if (!status) return std::uint16_t{0};
    if (const std::uint16_t now = status->replica.roster.version(); now != 0) *last = now;
    return last->load();
  }};
  (void)common.now();  // the first to ask may come behind that failure
  return common;
}

}  // namespace braid
