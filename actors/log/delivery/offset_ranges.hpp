// Braid, Apache-2.0.
//
// The newest offsets of a partition that were routed on this node. They are no prefix of the log: a new leader routes
// its own batches first, and those of its predecessor only when their producers send them again.
#pragma once

#include <cstddef>
#include <iterator>
#include <map>

#include "model/ids.hpp"

namespace braid::delivery {

class OffsetRanges {
 public:
  /// More than the batches of one call, and of one part of a committed transaction.
  static constexpr std::size_t kMostRanges = 2048;

  bool contains(Offset offset) const {
    const auto next = ends_.upper_bound(offset);
    return next != ends_.begin() && offset < std::prev(next)->second;
  }

  /// The range is not contained yet. The oldest one is forgotten if there are too many.
  void add(Offset first, Offset end) {
    auto next = ends_.upper_bound(first);
    if (next != ends_.end() && next->first == end) {
      end = next->second;
      next = ends_.erase(next);
    }
    if (next != ends_.begin() && std::prev(next)->second == first)
      std::prev(next)->second = end;
    else
      ends_.emplace_hint(next, first, end);
    if (ends_.size() > kMostRanges) ends_.erase(ends_.begin());
  }

  std::size_t size() const { return ends_.size(); }

 private:
  std::map<Offset, Offset> ends_;
};

}  // namespace braid::delivery
