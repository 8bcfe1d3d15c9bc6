// Braid, Apache-2.0.
//
// Whether a node of a cluster takes the connections of MQTT, AMQP and extensions' protocols.
#pragma once

#include <string_view>

#include "cluster/lacks_keepers.hpp"
#include "cluster/member_link.hpp"

namespace braid {

/// Returns why this node rejects clients, or an empty string if it accepts them.
inline std::string_view explain_refusal(const cluster::MemberLink& member, bool has_stopped_accepting) {
  if (has_stopped_accepting) return "this node is shutting down";
  const auto status = member.status();
  if (status->cannot_start) return "this node must restart, and cannot do so yet";
  if (status->wishes.drained.contains(status->replica.replica.node)) return "this node is drained";
  return {};
}

inline bool reaches_majority(const cluster::MemberLink& member) {
  return cluster::reaches_both_majorities(*member.status());
}

}  // namespace braid
