// Braid, Apache-2.0.
#include "actors/log/calls/reattachment.hpp"

#include "cluster/member_link.hpp"
#include "cluster/port_refuses.hpp"

namespace braid::calls {

void Reattachment::note_report(leases::Incarnation from, std::uint32_t proxies) {
  const std::lock_guard lock(mutex_);
  if (passed_over_ == from) passed_over_.reset();
  if (awaited_ && awaited_->empty()) return;
  if (++reports_[from] >= proxies) complete_.insert(from);
}

Reattachment::Progress Reattachment::look(LogServices& services) {
  const auto membership = services.cluster_interest.membership();
  const auto status = services.member->status();
  const std::int64_t now_ms = services.loop.now_ms();
  const std::lock_guard lock(mutex_);
  if (!began_at_ms_) began_at_ms_ = now_ms;
  // An incarnation that joins later cannot have been granted anything by the former leader.
  if (!awaited_ && membership) awaited_ = membership->all.unfenced();
  if (!awaited_ || !membership) return Progress::none;
  std::erase_if(*awaited_, [&](leases::Incarnation each) {
    if (complete_.contains(each) || membership->all.is_over(each)) return true;
    if (each.node != former_ || !cluster::does_port_refuse(status->replica, former_)) return false;
    passed_over_ = each;
    return true;
  });
  if (awaited_->empty()) return Progress::all;
  const auto is_reachable = [&](leases::Incarnation each) {
    return each.node.value == services.settings.node_id || status->replica.peers.contains(each.node);
  };
  const bool waits = now_ms - *began_at_ms_ < kAwaitReachableMs && std::ranges::any_of(*awaited_, is_reachable);
  return waits ? Progress::none : Progress::reachable;
}

bool Reattachment::may_former_serve(LogServices& services) {
  const auto membership = services.cluster_interest.membership();
  const std::lock_guard lock(mutex_);
  return passed_over_ && !(membership && membership->all.is_over(*passed_over_));
}

}  // namespace braid::calls
