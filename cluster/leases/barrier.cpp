// Braid, Apache-2.0.
#include "cluster/leases/barrier.hpp"

#include <algorithm>
#include <utility>

namespace braid::leases {

void Barrier::confirm(Incarnation from, std::uint64_t version) {
  std::uint64_t& confirmed = confirmed_[from];
  if (version <= confirmed) return;
  confirmed = version;
  awaited_since_ms_.erase(from);
}

std::uint64_t Barrier::confirmed_by(Incarnation incarnation) const {
  const auto found = confirmed_.find(incarnation);
  return found == confirmed_.end() ? 0 : found->second;
}

std::uint64_t Barrier::passed(const Incarnations& incarnations) const {
  std::uint64_t version = UINT64_MAX;
  for (const Incarnation each : incarnations.unfenced()) version = std::min(version, confirmed_by(each));
  return version;
}

void Barrier::pass(std::uint64_t version) {
  while (!waiting_.empty() && waiting_.begin()->first <= version) waiting_.extract(waiting_.begin()).mapped()();
  // Its owner may not tick again before the next change, and would complain about these nodes until then.
  if (waiting_.empty()) awaited_since_ms_.clear();
}

void Barrier::tick(const Incarnations& incarnations, std::int64_t now_ms) {
  std::erase_if(confirmed_, [&](const auto& each) { return incarnations.is_over(each.first); });
  if (!waiting_.empty()) pass(passed(incarnations));
  const auto before = std::exchange(awaited_since_ms_, {});
  if (waiting_.empty()) return;
  for (const Incarnation each : incarnations.unfenced()) {
    if (confirmed_by(each) >= waiting_.begin()->first) continue;
    const auto since = before.find(each);
    awaited_since_ms_[each] = since == before.end() ? now_ms : since->second;
  }
}

std::optional<std::uint64_t> Barrier::newest_awaited() const {
  return waiting_.empty() ? std::nullopt : std::optional(waiting_.rbegin()->first);
}

std::vector<NoProgress> Barrier::complaints(Incarnation own, const std::set<NodeId>& in_contact,
                                            std::int64_t now_ms) const {
  std::vector<NoProgress> all;
  for (const auto& [node, since_ms] : awaited_since_ms_)
    if (node != own && now_ms - since_ms >= kSilentForMs)
      all.push_back({own, node, !in_contact.contains(node.node), now_ms - since_ms});
  return all;
}

}  // namespace braid::leases
