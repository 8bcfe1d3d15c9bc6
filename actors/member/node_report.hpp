// Braid, Apache-2.0.
//
// What a node writes into the catalog about itself: where it listens, whether it can lead shards, and how their
// followers are doing. Each command is worked out from the facts as they are, and is empty if nothing has changed.
#pragma once

#include "actors/member/placement_facts.hpp"

namespace braid::member {

class NodeReport {
 public:
  /// All of these are parts of the member, as the report is.
  struct Sources {
    const cluster::Duty& duty;
    const cluster::ReplicaStatus& catalog;
    const cluster::Facts& facts;
    const PlacementFacts& placement;
  };
  NodeReport(NodeId node, cluster::Setup setup, Sources sources)
      : node_(node), setup_(std::move(setup)), member_(sources) {}

  /// Without endpoints, the node that listened there ends.
  void note_endpoints(std::optional<cluster::KafkaEndpoints> endpoints);
  void note_failed_disk(std::int64_t now_ms);
  void note_stopping() { is_stopping_ = true; }

  bool is_stopping() const { return is_stopping_; }

  Bytes endpoints_command() const;
  /// What the node knows beside the catalog.
  struct Own {
    std::optional<cluster::LaneStatus> lanes;
    bool may_lead = false;  ///< Its roles allow that.
    LeaderEpoch first_epoch{0};
  };
  Bytes state_command(const Own& own, std::int64_t now_ms) const;

 private:
  bool is_cut_off_from_voters() const;

  const NodeId node_;
  const cluster::Setup setup_;
  const Sources member_;
  std::optional<cluster::KafkaEndpoints> endpoints_;
  bool is_stopping_ = false;
  std::int64_t disk_trusted_from_ms_ = INT64_MIN;
};

}  // namespace braid::member
