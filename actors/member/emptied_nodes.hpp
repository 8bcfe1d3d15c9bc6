// Braid, Apache-2.0.
//
// Who is in sync is noted by node, not by replica, and a second or two late. So a node that is emptied and back sooner
// would pass for one that has all, and whoever waits for a healthy cluster would go on to empty the next. Pure.
#pragma once

#include <algorithm>

#include "cluster/member_link.hpp"

namespace braid::member {

class EmptiedNodes {
 public:
  /// By then the notes are of the new replica, though this node may have seen none that lacks it.
  static constexpr std::int64_t kDoubtedForMs = 5000;

  /// `noted`: as the catalog has it, not yet corrected.
  void watch(const cluster::MemberStatus& noted, std::int64_t now_ms) {
    const cluster::ReplicaStatus& catalog = noted.replica;
    for (const cluster::ReplicaId each : catalog.roster.enrolled()) {
      const bool is_replaced = replicas_.contains(each.node) && replicas_.at(each.node) != each;
      // It is in reach before the roster has it.
      const bool lacks_catalog = catalog.peers.contains(each.node) && catalog.peers.at(each.node) == 0;
      if (is_replaced || lacks_catalog) doubted_until_ms_[each.node] = now_ms + kDoubtedForMs;
      replicas_[each.node] = each;
    }
    std::erase_if(replicas_, [&](const auto& it) { return !catalog.roster.card_of(it.first); });
    std::erase_if(doubted_until_ms_,
                  [&](const auto& it) { return now_ms >= it.second || !is_in_sync_anywhere(noted, it.first); });
  }

  cluster::MemberStatus corrected(cluster::MemberStatus status) const {
    for (const auto& [node, until_ms] : doubted_until_ms_) {
      if (status.default_set) status.default_set->in_sync.erase(node);
      if (status.default_set && status.default_set->moving == std::set{node})
        status.default_set->is_second_behind = true;
      auto loans = std::make_shared<cluster::Loans>(*status.loans);
      for (auto& [shard, set] : loans->apart) set.found.in_sync.erase(node);
      status.loans = std::move(loans);
    }
    return status;
  }

 private:
  static bool is_in_sync_anywhere(const cluster::MemberStatus& noted, NodeId node) {
    const auto has_it = [node](const auto& apart) { return apart.second.found.in_sync.contains(node); };
    return noted.is_in_sync(node) || std::ranges::any_of(noted.loans->apart, has_it);
  }

  std::map<NodeId, cluster::ReplicaId> replicas_;
  std::map<NodeId, std::int64_t> doubted_until_ms_;
};

}  // namespace braid::member
