// Braid, Apache-2.0.
//
// Which nodes are *stalled*: in reach, and standing still behind another with the catalog, as when a disk hangs or
// journals are read. Such a node hears of no assignment, and can say nothing of itself, so others have to
// notice. Pure.
#pragma once

#include <algorithm>
#include <set>

#include "cluster/replica/options.hpp"

namespace braid::member {

class Stalls {
 public:
  /// Well over what a slow disk takes for an entry.
  static constexpr std::int64_t kStalledAfterMs = 3000, kMostPatienceMs = 200'000;

  void watch(const cluster::ReplicaStatus& status, std::int64_t now_ms) {
    cluster::PeerIndexes all = status.peers;
    all[status.replica.node] = status.catalog.applied_index;
    const std::uint64_t newest = std::ranges::max_element(all, {}, [](const auto& it) { return it.second; })->second;
    std::erase_if(behind_, [&](const auto& it) {
      return !all.contains(it.first) || all.at(it.first) != it.second.index || it.second.index == newest;
    });
    stalled_.clear();
    if (now_ms >= patient_until_ms_) patience_ms_ = kStalledAfterMs;
    for (const auto& [node, index] : all)
      if (index < newest) behind_.try_emplace(node, Behind{index, now_ms + patience_ms_});
    for (const auto& [node, behind] : behind_)
      if (now_ms >= behind.stalled_at_ms) stalled_.insert(node);
  }
  /// The next leader of shard 0 is given longer: should its beginning be what stalls a node, none would ever serve.
  void note_deposed(NodeId node, std::int64_t now_ms) {
    if (!behind_.contains(node) || now_ms < behind_.at(node).stalled_at_ms - patience_ms_ / 2) return;
    patience_ms_ = std::min(2 * patience_ms_, kMostPatienceMs);
    patient_until_ms_ = now_ms + 10 * patience_ms_;
  }
  /// This one may be among them.
  const std::set<NodeId>& nodes() const { return stalled_; }

 private:
  struct Behind {
    std::uint64_t index;
    std::int64_t stalled_at_ms;
  };
  std::map<NodeId, Behind> behind_;
  std::set<NodeId> stalled_;
  std::int64_t patience_ms_ = kStalledAfterMs, patient_until_ms_ = 0;
};

}  // namespace braid::member
