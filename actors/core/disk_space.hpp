// Braid, Apache-2.0.
//
// A full disk is a state like others: publishers wait, everything else goes on, and what makes room (deletes,
// retention, checkpoints, a restart) needs a little room itself.
//
//   free space       publishers                          the rest
//   ------------------------------------------------------------------------------------------------
//   enough           go on                               goes on
//   < the limit      wait, or are told to try again      goes on with what is left; all make room
//   nearly nothing   wait                                gets a part of the reserve
//
// The limit is limits.disk_free_bytes. Whoever takes messages from clients looks here, on any loop, for a few atomic
// loads. The reserve is half as much again, in files that hold nothing; another program that fills the disk does not
// get it. Where checkpoints and the catalog need more, the limit is higher (actors/log/disk_watch.cpp).
#pragma once

#include <atomic>
#include <cstdint>

#include "model/disk_room.hpp"

namespace braid {

class DiskSpace {
 public:
  /// Less than limits.disk_free_bytes is left: here, or on a node that is needed (cluster/shards/disk_rooms.hpp).
  /// Or so much is on its way to the other nodes that they may have no room for it.
  bool low() const {
    return reasons_.load(std::memory_order_relaxed) > 0 ||
           uncommitted_bytes_.load(std::memory_order_relaxed) > most_uncommitted_bytes_.load(std::memory_order_relaxed);
  }
  void count_uncommitted(std::int64_t more_bytes) {
    uncommitted_bytes_.fetch_add(more_bytes, std::memory_order_relaxed);
  }
  /// A low disk has come, or has gone again.
  void count_low(bool has_come) { reasons_.fetch_add(has_come ? 1 : -1, std::memory_order_relaxed); }
  /// On this node.
  DiskRoom room() const { return room_.load(std::memory_order_relaxed); }
  /// At the last look.
  std::uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  /// Returns the size of the volume at the last measurement.
  std::uint64_t total_bytes() const { return total_bytes_.load(std::memory_order_relaxed); }
  /// Returns the limit that applies now, or 0 if there is none.
  std::uint64_t limit_bytes() const { return limit_bytes_.load(std::memory_order_relaxed); }

 private:
  friend class DiskWatch;
  std::atomic<int> reasons_{0};
  std::atomic<std::int64_t> uncommitted_bytes_{0}, most_uncommitted_bytes_{INT64_MAX};
  std::atomic<DiskRoom> room_{DiskRoom::ample};
  std::atomic<std::uint64_t> free_bytes_{0}, total_bytes_{0}, limit_bytes_{0};
};

}  // namespace braid
