// Braid, Apache-2.0.
//
// Who is due next, of a million that mostly change their minds before: sessions whose clients are away, and come back.
// A heap in which each one knows its place, so that it can be taken out without a search; sixteen bytes each, where a
// tree takes sixty-four.
#pragma once

#include <cassert>
#include <cstdint>
#include <deque>
#include <utility>

namespace braid::mqtt {

/// The place of what is not in the queue.
inline constexpr std::uint32_t not_due = UINT32_MAX;

/// `PlaceOf()(item)` is where an item keeps its place: a number that is `not_due` at first and this queue's to change.
template <class Item, class PlaceOf>
class DueQueue {
 public:
  bool empty() const { return heap_.empty(); }
  std::size_t size() const { return heap_.size(); }
  Item next() const { return heap_.front().item; }
  std::int64_t next_us() const { return heap_.front().due_us; }

  void insert(Item item, std::int64_t due_us) {
    assert(PlaceOf()(item) == not_due);
    heap_.push_back({due_us, item});
    move_up(heap_.size() - 1);
  }
  void erase(Item item) {
    const std::size_t gap = std::exchange(PlaceOf()(item), not_due);
    assert(heap_[gap].item == item);
    const Due last = heap_.back();
    heap_.pop_back();
    if (gap == heap_.size()) return;
    heap_[gap] = last;
    move_up(gap);
    move_down(PlaceOf()(last.item));
  }

 private:
  struct Due {
    std::int64_t due_us;
    Item item;
  };
  void put(std::size_t at, const Due& due) {
    heap_[at] = due;
    PlaceOf()(due.item) = static_cast<std::uint32_t>(at);
  }
  void move_up(std::size_t at) {
    const Due due = heap_[at];
    for (; at > 0 && due.due_us < heap_[(at - 1) / 2].due_us; at = (at - 1) / 2) put(at, heap_[(at - 1) / 2]);
    put(at, due);
  }
  void move_down(std::size_t at) {
    const Due due = heap_[at];
    for (std::size_t child; (child = 2 * at + 1) < heap_.size(); at = child) {
      if (child + 1 < heap_.size() && heap_[child + 1].due_us < heap_[child].due_us) ++child;
      if (heap_[child].due_us >= due.due_us) break;
      put(at, heap_[child]);
    }
    put(at, due);
  }

  std::deque<Due> heap_;  ///< a vector of so many would hold the loop when it grows
};

}  // namespace braid::mqtt
