// Braid, Apache-2.0.
//
// An allocator for the small, lasting things that the journal has of each partition. They are made while partitions are
// awake, and on the heap would lie between those actors: a few in every page, so that none could be given back when the
// partitions rest. The pool is one for the process, and keeps what is freed for the next.
#pragma once

#include <cstddef>

namespace braid::journal {

/// Aligned for any integer. What is larger than a node of std::deque comes from the heap.
void* allocate_pooled(std::size_t bytes);
void free_pooled(void* block, std::size_t bytes);

template <class T>
struct Pooled {
  using value_type = T;

  Pooled() = default;
  template <class Other>
  Pooled(const Pooled<Other>&) {}  // NOLINT(google-explicit-constructor): containers convert it

  T* allocate(std::size_t count) { return static_cast<T*>(allocate_pooled(count * sizeof(T))); }
  void deallocate(T* block, std::size_t count) { free_pooled(block, count * sizeof(T)); }
  friend bool operator==(Pooled, Pooled) { return true; }
};

}  // namespace braid::journal
