// Braid, Apache-2.0.
//
// What the catalog says about the shards' leaders and replicas, and what each node has reported. It is parsed once for
// each change, because every round of the member reads it.
#pragma once

#include "actors/member/default_set.hpp"
#include "cluster/member_link.hpp"

namespace braid::member {

struct PlacementFacts {
  std::optional<cluster::DefaultSet> noted;
  std::optional<cluster::ServiceHost> service_host;
  std::vector<cluster::KafkaEndpoints> brokers;
  std::shared_ptr<const cluster::Loans> assignments = std::make_shared<const cluster::Loans>();
  std::vector<cluster::Borrower> reports;

  void follow(const cluster::Facts& facts);

  /// It is null if that node has reported nothing.
  const cluster::Borrower* report_of(NodeId node) const;

  void add_to(cluster::MemberStatus& status) const;
  void add_to(Situation& now) const;
};

}  // namespace braid::member
