// Braid, Apache-2.0.
//
// Readers that wait for a partition's next record. They keep its actor awake, unless there is no room for it: then they
// wait here, at a twentieth of the memory, and go back to the actor that is started next. Nothing is appended without
// one, so they miss nothing.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "actors/log/partition/interface.hpp"

namespace braid {

struct ParkedReader {
  WakeTarget target;
  std::uint64_t token = 0;
  Offset from;
  bool committed_only = false;
  std::int64_t since_ms = 0;
};

/// Of one loop's partitions that have no actor.
class ReadersOfResting {
 public:
  void keep(PartitionId partition, ParkedReader reader) {
    readers_[partition].push_back(std::move(reader));
    ++count_;
  }
  std::vector<ParkedReader> take(PartitionId partition) {
    auto node = readers_.extract(partition);
    if (!node) return {};
    count_ -= node.mapped().size();
    return std::move(node.mapped());
  }
  /// Takes out who has waited since before `before_ms`, of the next `partitions` in a round through all. No Unpark
  /// comes here, so a Wake is how those that have gone are told from those that still wait.
  std::vector<ParkedReader> take_old(std::int64_t before_ms, std::size_t partitions) {
    std::vector<ParkedReader> old;
    auto at = readers_.lower_bound(next_);
    for (; at != readers_.end() && partitions > 0 && old.size() < partitions; --partitions) {
      for (const ParkedReader& reader : at->second)
        if (reader.since_ms < before_ms) old.push_back(reader);
      count_ -= std::erase_if(at->second, [&](const ParkedReader& reader) { return reader.since_ms < before_ms; });
      at = at->second.empty() ? readers_.erase(at) : std::next(at);
    }
    next_ = at == readers_.end() ? PartitionId{0} : at->first;
    return old;
  }
  bool empty() const { return readers_.empty(); }
  std::uint64_t memory_bytes() const { return readers_.size() * kNodeBytes + count_ * sizeof(ParkedReader); }

 private:
  static constexpr std::uint64_t kNodeBytes = 96;

  std::map<PartitionId, std::vector<ParkedReader>> readers_;
  std::size_t count_ = 0;
  PartitionId next_{0};
};

}  // namespace braid
