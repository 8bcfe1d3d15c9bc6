// Braid, Apache-2.0.
#include "cluster/leases/lease_grantor.hpp"

#include <cassert>
#include <utility>

namespace braid::leases {

std::vector<Command> LeaseGrantor::tick(const CatalogView& catalog, std::optional<Incarnation> own,
                                        std::int64_t now_ms) {
  own_ = own;
  follow_outages(catalog.has_leader, now_ms);
  if (std::exchange(voters_version_, catalog.voters.version) != catalog.voters.version) voters_since_ms_ = now_ms;
  std::erase_if(watched_, [&](const auto& each) { return !catalog.incarnations.find_unfenced(each.first); });
  for (const Incarnation each : catalog.incarnations.unfenced()) watched_.try_emplace(each, Watched{now_ms});

  std::vector<Command> commands;
  if (!own_ || !catalog.voters.nodes.contains(own_->node) || !catalog.has_leader) return commands;
  if (now_ms < next_reports_ms_ || now_ms - voters_since_ms_ < kSilentForMs) return commands;
  for (auto& [incarnation, watched] : watched_) {
    const Incarnations::Life& life = *catalog.incarnations.find_unfenced(incarnation);
    const std::int64_t silent_ms = now_ms - watched.heard_at_ms;
    if (has_reported(watched, life) && !life.is_condemned && watched.has_asked && silent_ms < 2 * kRenewEveryMs)
      commands.emplace_back(Withdraw{own_->node, incarnation, life.withdrawals});
    const bool counts = life.is_condemned || has_reported(watched, life) || now_ms >= counts_absence_from_ms_;
    if (!counts || silent_ms < kSilentForMs) continue;
    assert((!watched.granted_at_ms || now_ms - *watched.granted_at_ms > kLeaseMs) &&
           "a voter reports only when its last grant has run out");
    assert((life.is_condemned || has_reported(watched, life) ||
            (leader_seen_at_ms_ == now_ms && now_ms >= counts_absence_from_ms_)) &&
           "absence counts only with a leader, and not just after an outage");
    watched.reported_at = life.withdrawals;
    const auto reported = life.reports.find(own_->node);
    if (reported == life.reports.end() || reported->second != voters_version_)
      commands.emplace_back(Report{*own_, incarnation, voters_version_, life.withdrawals});
  }
  if (!commands.empty()) next_reports_ms_ = now_ms + kRenewEveryMs;
  return commands;
}

bool LeaseGrantor::has_reported(const Watched& watched, const Incarnations::Life& life) const {
  return watched.reported_at == life.withdrawals || life.reports.contains(own_->node);
}

/// A voter that was paused has seen no leader meanwhile either, so it does not take its own silence for that of others.
void LeaseGrantor::follow_outages(bool has_leader, std::int64_t now_ms) {
  if (!has_leader) return;
  if (!leader_seen_at_ms_ || now_ms - *leader_seen_at_ms_ >= kOutageMs)
    counts_absence_from_ms_ = now_ms + kGraceAfterOutageMs;
  leader_seen_at_ms_ = now_ms;
}

bool LeaseGrantor::grant(const LeaseRequest& request, const CatalogView& catalog, std::int64_t now_ms) {
  const Incarnations::Life* life = catalog.incarnations.find_unfenced(request.incarnation);
  if (!life || life->is_condemned) return false;
  Watched& watched = watched_.try_emplace(request.incarnation, Watched{now_ms}).first->second;
  assert(now_ms >= watched.heard_at_ms && "the clock of leases never goes back");
  watched.heard_at_ms = now_ms;
  watched.has_asked = true;
  // Its own join is committed after every report of an earlier process that will ever count.
  if (!own_ || !catalog.voters.nodes.contains(own_->node)) return false;
  if (catalog.are_voters_changing || request.voters_version != catalog.voters.version) return false;
  if (has_reported(watched, *life)) return false;
  assert(watched.reported_at < life->withdrawals && "a voter renews only after the withdrawal of its report");
  watched.granted_at_ms = now_ms;
  return true;
}

}  // namespace braid::leases
