// Braid, Apache-2.0.
//
// The shards for which this node has routed the newest batches of a partition.
#pragma once

#include <algorithm>
#include <deque>

#include "actors/log/delivery/offset_ranges.hpp"
#include "actors/log/shard_set.hpp"

namespace braid::delivery {

class RoutedShards {
 public:
  ShardSet at(Offset offset) const {
    ShardSet all;
    if (offset >= end_) return all;  // Only a batch that is sent again has to be searched for.
    for (const Run& run : runs_)
      if (run.first <= offset && offset < run.end) all.insert(run.shards);
    return all;
  }

  void add(Offset first, Offset end, const ShardSet& shards) {
    end_ = std::max(end_, end);
    if (!runs_.empty() && runs_.back().end == first && runs_.back().shards == shards)
      runs_.back().end = end;
    else
      runs_.push_back({first, end, shards});
    if (runs_.size() > OffsetRanges::kMostRanges) runs_.pop_front();
  }

  std::size_t size() const { return runs_.size(); }

 private:
  struct Run {
    Offset first, end;
    ShardSet shards;
  };
  std::deque<Run> runs_;
  Offset end_{0};
};

}  // namespace braid::delivery
