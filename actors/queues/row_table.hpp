// Braid, Apache-2.0.
//
// The rows of a loop's queues by their numbers. Each publish and each acknowledgement looks here, so it is no tree; and
// there may be a million, so it is not one hash table, which stops the loop when it grows, but many.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <unordered_map>

#include "persistence/queue/types.hpp"

namespace braid {

template <class Row>
class RowTable {
 public:
  Row* find(QueueId queue) const {
    const Part& part = parts_[part_of(queue)];
    const auto found = part.find(queue);
    return found == part.end() ? nullptr : found->second.get();
  }
  /// It is not there yet.
  void insert(QueueId queue, std::unique_ptr<Row> row) { parts_[part_of(queue)].emplace(queue, std::move(row)); }
  void erase(QueueId queue) { parts_[part_of(queue)].erase(queue); }
  /// Calls `call(QueueId, Row&)` for all, in no order.
  template <class Each>
  void each(Each call) const {
    for (const Part& part : parts_)
      for (const auto& [queue, row] : part) call(queue, *row);
  }

 private:
  using Part = std::unordered_map<QueueId, std::unique_ptr<Row>>;
  static constexpr int kPartBits = 8;

  /// Mixed well: numbers that count up would fill the parts evenly, and all would grow in one turn.
  static std::size_t part_of(QueueId queue) {
    constexpr std::uint64_t odd = 0x9e3779b97f4a7c15;
    const std::uint64_t spread = queue.value * odd;
    return (spread ^ spread >> 32) * odd >> (64 - kPartBits);
  }

  std::array<Part, 1 << kPartBits> parts_;
};

}  // namespace braid
