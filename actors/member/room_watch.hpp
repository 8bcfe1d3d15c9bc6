// Braid, Apache-2.0.
//
// What room the nodes' disks have, by their words in the catalog, and for how long this node's own has been low. Pure.
#pragma once

#include "actors/member/appointment.hpp"
#include "cluster/member_link.hpp"

namespace braid::member {

class RoomWatch {
 public:
  void follow(const std::vector<cluster::Borrower>& words) {
    rooms_.clear();
    for (const cluster::Borrower& each : words)
      if (each.room != DiskRoom::ample) rooms_[each.node] = each.room;
  }
  void look(const std::optional<cluster::LaneStatus>& own, std::int64_t now_ms) {
    for (const auto& [node, _] : rooms_) short_at_ms_[node] = now_ms;
    std::erase_if(short_at_ms_, [now_ms](const auto& it) { return now_ms >= it.second + kAmpleAfterMs; });
    const bool is_low = own && own->room <= DiskRoom::low;
    low_since_ms_ = is_low ? std::optional(low_since_ms_.value_or(now_ms)) : std::nullopt;
  }

  std::int64_t low_for_ms(std::int64_t now_ms) const { return now_ms - low_since_ms_.value_or(now_ms); }
  void complete(cluster::MemberStatus& status) const {
    for (const auto& [node, room] : rooms_)
      if (room <= DiskRoom::low && status.is_in_reach(node)) status.low_on_disk.insert(node);
  }
  void complete(Situation& now, std::int64_t now_ms) const {
    now.low_for_ms = low_for_ms(now_ms);
    now.rooms = rooms_;
    if (low_since_ms_)
      for (const auto& [node, _] : short_at_ms_) now.rooms.try_emplace(node, DiskRoom::scarce);
  }

 private:
  /// What makes room does so on all nodes, but not at once: the first to have it must not take the data node's clients.
  static constexpr std::int64_t kAmpleAfterMs = 15'000;

  std::map<NodeId, DiskRoom> rooms_;            ///< unless ample
  std::map<NodeId, std::int64_t> short_at_ms_;  ///< those that have lately been short of room
  std::optional<std::int64_t> low_since_ms_;
};

}  // namespace braid::member
