// Braid, Apache-2.0.
#include "cluster/leases/incarnations.hpp"

#include <algorithm>
#include <cassert>

namespace braid::leases {

bool Voters::is_majority(const std::set<NodeId>& some) const {
  return 2 * std::ranges::count_if(some, [this](NodeId node) { return nodes.contains(node); }) > std::ssize(nodes);
}

void Incarnations::apply(const Command& command, const Voters& voters) {
  if (const auto* join = std::get_if<Join>(&command)) {
    if (current(join->after.node) == join->after) lives_[join->after.node] = {join->after.number + 1, join->start};
  } else if (const auto* leave = std::get_if<Leave>(&command)) {
    if (Life* life = change_unfenced(leave->incarnation)) life->is_fenced = true;
  } else if (const auto* condemn = std::get_if<Condemn>(&command)) {
    if (Life* life = change_unfenced(condemn->incarnation)) life->is_condemned = true;
  } else if (const auto* withdraw = std::get_if<Withdraw>(&command)) {
    Life* life = change_unfenced(withdraw->missed);
    if (!life || life->is_condemned || life->withdrawals != withdraw->withdrawals) return;
    life->reports.erase(withdraw->voter);
    ++life->withdrawals;
  } else {
    apply_report(std::get<Report>(command), voters);
  }
}

void Incarnations::apply_report(const Report& report, const Voters& voters) {
  Life* life = change_unfenced(report.missed);
  if (!life || current(report.voter.node) != report.voter || report.voters_version != voters.version) return;
  if (report.withdrawals != life->withdrawals) return;
  life->reports[report.voter.node] = voters.version;
  std::set<NodeId> reporters;
  for (const auto& [voter, version] : life->reports)
    if (version == voters.version) reporters.insert(voter);
  assert(reporters.contains(report.voter.node) && "a report counts within its own version of the voters");
  life->is_fenced = voters.is_majority(reporters);
}

Incarnation Incarnations::current(NodeId node) const {
  const auto life = lives_.find(node);
  return {node, life == lives_.end() ? 0 : life->second.number};
}

const Incarnations::Life* Incarnations::find_unfenced(Incarnation incarnation) const {
  const auto life = lives_.find(incarnation.node);
  const bool is_current = life != lives_.end() && life->second.number == incarnation.number;
  return is_current && !life->second.is_fenced ? &life->second : nullptr;
}

Incarnations::Life* Incarnations::change_unfenced(Incarnation incarnation) {
  return find_unfenced(incarnation) ? &lives_.at(incarnation.node) : nullptr;
}

std::vector<Incarnation> Incarnations::unfenced() const {
  std::vector<Incarnation> all;
  for (const auto& [node, life] : lives_)
    if (!life.is_fenced) all.push_back({node, life.number});
  return all;
}

}  // namespace braid::leases
