// Braid, Apache-2.0.
#include "actors/simulation/cluster.hpp"

#include "runtime/simulation/sim_faults.hpp"

namespace braid::simulation {

Machine& Cluster::add_machine() {
  Machine& added = machines_.emplace_back(stage_, first_id_ + static_cast<std::int32_t>(machines_.size()));
  for (Machine* other : machines()) {
    connect(added, *other);
    connect(*other, added);
  }
  nodes_.push_back(added.id);
  return added;
}

/// Half of the drawn links are fast, so that a message can overtake another by way of a third node.
void Cluster::connect(Machine& from, Machine& to) {
  const Scenario& scenario = stage_.scenario;
  std::int64_t delay_us = 0;
  if (scenario.link_delay_ms > 0 && stage_.below(2) == 0) delay_us = stage_.below(1000 * scenario.link_delay_ms);
  for (const LinkPlan& link : scenario.links)
    if (link.from == from.id && link.to == to.id) delay_us = 1000 * link.delay_ms;
  if (delay_us > 0) delay_link(from.node, to.node, delay_us);
}

void Cluster::retire(Machine& machine) {
  machine.cut_power();
  std::erase(nodes_, machine.id);
}

std::vector<Machine*> Cluster::machines() {
  std::vector<Machine*> all;
  for (const std::int32_t id : nodes_) all.push_back(&machine(id));
  return all;
}

Machine* Cluster::leader() {
  Machine* found = nullptr;
  std::uint64_t newest = 0;
  for (Machine* each : machines()) {
    const auto status = each->status();
    if (!status || status->service_leader() == cluster::kNoLeader || status->replica.catalog.applied_index < newest)
      continue;
    newest = status->replica.catalog.applied_index;
    found = &machine(status->service_leader().value);
  }
  return found && !is_retired(*found) ? found : nullptr;
}

std::int64_t Cluster::shards_kept_elsewhere() {
  const auto status = leader() ? leader()->status() : nullptr;
  if (!status) return 0;
  return std::ranges::count_if(status->loans->apart,
                               [&](const auto& it) { return !it.second.involves(status->replica.replica.node); });
}

std::string Cluster::problem() {
  for (Machine* each : machines()) {
    const auto status = each->status();
    const auto problems = status ? status->problems() : std::vector<std::string>{"it does not listen"};
    if (!problems.empty()) return host_of(each->id) + ": " + problems.front();
    if (!leader() || !status->has_services() || status->service_leader() != NodeId{leader()->id})
      return host_of(each->id) + ": it does not know where the cluster's services run";
    if (status->replica.roster.enrolled().size() != nodes_.size())
      return host_of(each->id) + ": it does not know all nodes";
  }
  return {};
}

}  // namespace braid::simulation
