// Braid, Apache-2.0.
//
// What the catalog says about the shards' leaders and replicas, and what each node has reported. It is parsed once for
// each change, because every round of the member reads it.
#pragma once

#include "actors/member/appointment.hpp"
#include "cluster/member_link.hpp"

namespace braid::member {

struct PlacementFacts {
  std::optional<cluster::DataNode> noted;
  std::optional<cluster::KafkaEndpoints> served;  ///< The data node that has served last.
  std::vector<cluster::KafkaEndpoints> brokers;
  std::shared_ptr<const cluster::Loans> assignments = std::make_shared<const cluster::Loans>();
  cluster::Pins pins;
  std::vector<cluster::Borrower> reports;
  std::optional<cluster::Followers> followers;  ///< Of the assigned shards that have no replica set of their own.

  void follow(const cluster::Facts& facts);

  bool does_data_node_serve() const;
  /// It is null if that node has reported nothing.
  const cluster::Borrower* report_of(NodeId node) const;

  void add_to(cluster::MemberStatus& status) const;
  void add_to(Situation& now) const;
};

}  // namespace braid::member
