// Braid, Apache-2.0.
//
// The network between nodes as a member has it: whoever gets through is believed. It outlives the turning of its loop.
#pragma once

#include "cluster/facts.hpp"
#include "cluster/member_link.hpp"
#include "runtime/stream.hpp"

namespace braid::member {

class MemberNetwork : public Network {
 public:
  /// For a cluster that has none yet.
  virtual const cluster::NodeAuthority& drafted_authority() const = 0;
  /// Whom to believe follows from these. `is_open`: what `trusts_any_node` says of the settings in force.
  virtual void refresh(const cluster::Facts& facts, bool is_open) = 0;
  virtual cluster::CertificateFigures certificate_figures() const = 0;
};

}  // namespace braid::member
