// Braid, Apache-2.0.
#include "cluster/leases/barrier.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace braid::leases {

void Barrier::wait(std::uint64_t version, std::function<void()> done) {
  assert(version >= std::max(open_.version, next_.version));
  next_.version = version;
  next_.done.push_back(std::move(done));
}

void Barrier::confirm(Incarnation from, std::uint64_t version) {
  std::uint64_t& confirmed = confirmed_[from];
  confirmed = std::max(confirmed, version);
}

Barrier::Round Barrier::tick(const Incarnations& incarnations, std::int64_t now_ms) {
  std::erase_if(confirmed_, [&](const auto& each) { return !incarnations.find_unfenced(each.first); });
  for (find_awaited(incarnations, now_ms); awaited_since_ms_.empty(); find_awaited(incarnations, now_ms)) {
    for (const auto& done : std::exchange(open_.done, {})) done();
    if (next_.done.empty()) return {};
    open_ = std::exchange(next_, {});
    repeat_at_ms_ = now_ms;
  }
  if (now_ms < repeat_at_ms_) return {};
  repeat_at_ms_ = now_ms + kRenewEveryMs;
  Round round{open_.version};
  for (const auto& [node, since_ms] : awaited_since_ms_) round.to.push_back(node);
  return round;
}

/// A node that joins during a round is awaited too, since it may have fetched its tables before the change.
void Barrier::find_awaited(const Incarnations& incarnations, std::int64_t now_ms) {
  const auto before = std::exchange(awaited_since_ms_, {});
  if (open_.done.empty()) return;
  for (const Incarnation each : incarnations.unfenced()) {
    const auto confirmed = confirmed_.find(each);
    if (each == own_ || (confirmed != confirmed_.end() && confirmed->second >= open_.version)) continue;
    const auto since = before.find(each);
    awaited_since_ms_[each] = since == before.end() ? now_ms : since->second;
  }
}

std::vector<NoProgress> Barrier::complaints(const std::set<NodeId>& in_contact, std::int64_t now_ms) const {
  std::vector<NoProgress> all;
  for (const auto& [node, since_ms] : awaited_since_ms_)
    if (now_ms - since_ms >= kSilentForMs)
      all.push_back({own_, node, !in_contact.contains(node.node), now_ms - since_ms});
  return all;
}

}  // namespace braid::leases
