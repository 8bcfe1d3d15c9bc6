// Braid, Apache-2.0.
//
// For how long a member has been without the catalog's leader and each other node; and who is only half
// there. Pure.
#pragma once

#include "actors/member/outsiders.hpp"
#include "actors/member/stalls.hpp"
#include "cluster/facts.hpp"
#include "cluster/replica/options.hpp"

namespace braid::member {

class Absences {
 public:
  explicit Absences(std::int64_t now_ms) : led_at_ms_(now_ms) {}

  void note_deposed(NodeId former, std::int64_t now_ms) { stalls_.note_deposed(former, now_ms); }
  void watch(const cluster::ReplicaStatus& before, const cluster::ReplicaStatus& status,
             const cluster::LastPulses& pulses, std::int64_t now_ms) {
    for (const auto each : status.roster.enrolled()) reached_at_ms_.try_emplace(each.node, now_ms);
    for (const auto& [node, _] : before.peers) reached_at_ms_[node] = now_ms;
    stalls_.watch(status, now_ms);
    outsiders_.watch(status, pulses, now_ms);
    if (status.leader) led_at_ms_ = now_ms;
  }

  bool misses_leader(std::int64_t now_ms) const { return now_ms - led_at_ms_ > kNoMajorityAfterMs; }
  /// As in `MemberStatus`.
  const std::map<NodeId, std::int64_t>& reached_at_ms() const { return reached_at_ms_; }
  const std::set<NodeId>& stalled() const { return stalls_.nodes(); }
  /// To lead shard 0 or the catalog.
  std::set<NodeId> unfit() const {
    std::set<NodeId> all = outsiders_.nodes();
    all.insert(stalled().begin(), stalled().end());
    return all;
  }

 private:
  /// Longer than an election takes.
  static constexpr std::int64_t kNoMajorityAfterMs = 5000;

  std::int64_t led_at_ms_;
  std::map<NodeId, std::int64_t> reached_at_ms_;
  Stalls stalls_;
  Outsiders outsiders_;
};

}  // namespace braid::member
