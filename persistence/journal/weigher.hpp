// Braid, Apache-2.0.
//
// When a sealed segment is cut, by compaction or a log start, the sizes of its batches are on the disk, and what is
// left of it is estimated by offsets. That may be wrong by any factor. So retention does not count it, and it is looked
// up here afterwards: one section at a time, and only for logs of which somebody asks.
#pragma once

#include <set>

#include "persistence/journal/store.hpp"

namespace braid::journal {

/// Without what is estimated.
std::uint64_t certain_bytes(const Row&);

class Weigher {
 public:
  explicit Weigher(Store& store) : store_(store) {}

  void add(const Row&);

 private:
  void next_section();
  void go_on();

  Store& store_;
  std::set<PartitionId> waiting_;  ///< a log stays while it is weighed, so this is empty only when nothing goes on
};

}  // namespace braid::journal
