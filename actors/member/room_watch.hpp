// Braid, Apache-2.0.
//
// What room the nodes' disks have, by their words in the catalog. Pure.
#pragma once

#include "actors/member/default_set.hpp"
#include "cluster/member_link.hpp"

namespace braid::member {

class RoomWatch {
 public:
  void follow(const std::vector<cluster::Borrower>& words) {
    rooms_.clear();
    for (const cluster::Borrower& each : words)
      if (each.room != DiskRoom::ample) rooms_[each.node] = each.room;
  }
  void complete(cluster::MemberStatus& status) const {
    for (const auto& [node, room] : rooms_)
      if (room <= DiskRoom::low && status.is_in_reach(node)) status.low_on_disk.insert(node);
  }
  void complete(Situation& now) const { now.rooms = rooms_; }

 private:
  std::map<NodeId, DiskRoom> rooms_;  ///< unless ample
};

}  // namespace braid::member
