// Braid, Apache-2.0.
//
// Which nodes are *outsiders*: for some seconds they have reached at least two nodes fewer than another does. One cut
// leaves every majority of three, but who lacks two links may lead the catalog, or be in its leader's reach, and yet be
// cut off from most replicas of a shard. So it leaves both leads to others. Pure.
#pragma once

#include <algorithm>
#include <set>

#include "cluster/replica/last_pulse.hpp"
#include "cluster/replica/options.hpp"

namespace braid::member {

class Outsiders {
 public:
  /// Longer than it takes all to miss nodes that have gone, or to dial those that have come.
  static constexpr std::int64_t kOutsideAfterMs = 2500;

  void watch(const cluster::ReplicaStatus& status, const cluster::LastPulses& pulses, std::int64_t now_ms) {
    const auto is_enrolled = [&](const auto& peer) { return status.roster.card_of(peer.first) != nullptr; };
    std::map<NodeId, std::int64_t> reach{{status.replica.node, std::ranges::count_if(status.peers, is_enrolled)}};
    for (const auto& [node, pulse] : pulses)
      if (pulse.reached > 0 && status.peers.contains(node)) reach[node] = pulse.reached;
    const std::int64_t most = std::ranges::max_element(reach, {}, [](const auto& it) { return it.second; })->second;
    std::erase_if(reach, [most](const auto& it) { return it.second + 2 > most; });
    std::erase_if(since_ms_, [&](const auto& it) { return !reach.contains(it.first); });
    outsiders_.clear();
    for (const auto& [node, _] : reach)
      if (now_ms >= since_ms_.try_emplace(node, now_ms).first->second + kOutsideAfterMs) outsiders_.insert(node);
  }
  /// This one may be among them.
  const std::set<NodeId>& nodes() const { return outsiders_; }

 private:
  std::map<NodeId, std::int64_t> since_ms_;
  std::set<NodeId> outsiders_;
};

}  // namespace braid::member
