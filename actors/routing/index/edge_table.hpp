// Braid, Apache-2.0.
//
// All edges of a trie in one hash table: (parent node, level) -> child node, twelve bytes a slot. A node needs no map
// of its own, which is what makes other brokers' tries cost a kilobyte per subscription.
#pragma once

#include <cstddef>
#include <cstdint>

#include "actors/routing/index/slot_table.hpp"

namespace braid::routing {

class EdgeTable {
 public:
  static constexpr std::uint32_t none = UINT32_MAX;
  explicit EdgeTable(std::uint64_t seed) : seed_(seed) {}

  std::uint32_t find(std::uint32_t parent, std::uint32_t level) const;
  /// The edge must not exist.
  void insert(std::uint32_t parent, std::uint32_t level, std::uint32_t child);
  /// The edge must exist.
  void erase(std::uint32_t parent, std::uint32_t level);

  /// Calls `visit(parent, level, child)` for each edge.
  template <class Visit>
  void each(Visit visit) const {
    slots_.each([&](const Slot& slot) { visit(slot.parent, slot.level, slot.child); });
  }

  std::size_t size() const { return slots_.size(); }
  std::size_t memory_bytes() const { return slots_.memory_bytes(); }

 private:
  struct Slot {
    std::uint32_t parent = 0;
    std::uint32_t level = 0;
    std::uint32_t child = none;
    bool is_free() const { return child == none; }
  };
  std::uint32_t hash_of(std::uint32_t parent, std::uint32_t level) const;
  const Slot* locate(std::uint32_t parent, std::uint32_t level) const;

  std::uint64_t seed_;
  SlotTable<Slot> slots_;
};

}  // namespace braid::routing
