// Braid, Apache-2.0.
//
// A data node that starts anew stays appointed and in reach, for minutes if its journals are large. It then puts the
// epoch that is over into its own row of the brokers (actors/member/node_report.cpp).
#pragma once

#include <algorithm>

#include "cluster/member_link.hpp"

namespace braid::cluster {

/// Of another node than this.
inline bool still_serves(const MemberStatus& status, const KafkaEndpoints& served_last) {
  const auto row = std::ranges::find(status.brokers, served_last.node, &KafkaEndpoints::node);
  return status.leads_in_reach(served_last.node) && (row == status.brokers.end() || row->epoch != served_last.epoch);
}

}  // namespace braid::cluster
