// Braid, Apache-2.0.
//
// The machines of a simulation, as somebody sees them who can look into all at once.
#pragma once

#include "actors/simulation/machine.hpp"

namespace braid::simulation {

class Cluster {
 public:
  explicit Cluster(Stage& stage, bool is_edge = false)
      : stage_(stage),
        nodes_(is_edge ? stage.edge_nodes : stage.nodes),
        first_id_(is_edge ? EdgePlan::kFirstNode : 1) {}

  bool is_edge() const { return first_id_ != 1; }

  /// With the next id; it is not started.
  Machine& add_machine();
  /// For good: it is switched off, and clients are not sent there.
  void retire(Machine& machine);
  bool is_retired(const Machine& machine) const { return std::ranges::count(nodes_, machine.id) == 0; }

  Machine& machine(std::int32_t id) { return machines_.at(static_cast<std::size_t>(id - first_id_)); }
  /// Those that are not retired.
  std::vector<Machine*> machines();
  /// The service host, by the newest catalog of any that runs; or null.
  Machine* leader();
  /// Returns how many shards have a replica set without the service host, as that node knows.
  std::int64_t shards_kept_elsewhere();
  /// What keeps it from being healthy, as `braid cluster status` would say; empty when nothing does.
  std::string problem();

 private:
  /// Sets the delay of one direction of a link.
  void connect(Machine& from, Machine& to);

  Stage& stage_;
  std::vector<std::int32_t>& nodes_;
  const std::int32_t first_id_;
  std::deque<Machine> machines_;
};

}  // namespace braid::simulation
