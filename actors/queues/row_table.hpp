// Braid, Apache-2.0.
//
// The rows of a loop's queues by their numbers. Each publish and each acknowledgement looks here, so it is no tree; and
// there may be a million, so it is no std::unordered_map, which stops the loop when it grows.
#pragma once

#include <cstdint>
#include <memory>

#include "actors/routing/index/slot_table.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

/// Owns its rows.
template <class Row>
class RowTable {
 public:
  RowTable() = default;
  RowTable(const RowTable&) = delete;
  RowTable& operator=(const RowTable&) = delete;
  ~RowTable() {
    each([](QueueId, Row& row) { delete &row; });
  }

  Row* find(QueueId queue) const {
    const Slot* slot = locate(queue);
    return slot ? slot->row : nullptr;
  }
  /// It is not there yet.
  void insert(QueueId queue, std::unique_ptr<Row> row) {
    const Slot slot{queue, row.release()};
    slots_.insert(hash_of(slot), slot, hash_of);
  }
  /// It is there.
  void erase(QueueId queue) {
    const Slot* slot = locate(queue);
    const std::unique_ptr<Row> row(slot->row);
    slots_.erase(hash_of(*slot), slot, hash_of);
  }
  /// Calls `call(QueueId, Row&)` for all, in no order.
  template <class Each>
  void each(Each call) const {
    slots_.each([&](const Slot& slot) { call(slot.queue, *slot.row); });
  }

 private:
  struct Slot {
    QueueId queue{0};
    Row* row = nullptr;
    bool is_free() const { return row == nullptr; }
  };
  /// Mixed well: numbers that count up would fill the parts of the table evenly, and all would grow in one turn.
  static std::uint32_t hash_of(const Slot& slot) {
    constexpr std::uint64_t odd = 0x9e3779b97f4a7c15;
    const std::uint64_t spread = slot.queue.value * odd;
    return static_cast<std::uint32_t>((spread ^ spread >> 32) * odd >> 32);
  }
  const Slot* locate(QueueId queue) const {
    return slots_.find(hash_of({queue}), [queue](const Slot& slot) { return slot.queue == queue; });
  }

  routing::SlotTable<Slot> slots_;
};

}  // namespace braid
