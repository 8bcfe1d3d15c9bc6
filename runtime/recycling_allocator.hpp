// Braid, Apache-2.0.
//
// An allocator for std::allocate_shared, for objects that are made and freed by the hundred. glibc caches only seven
// blocks of a size for each thread, and takes ten times as many instructions for the others.
#pragma once

#include <cassert>
#include <cstddef>
#include <new>
#include <utility>

namespace braid {

/// A thread that allocates keeps some of the blocks that it frees, whichever thread has allocated them.
template <class T>
class RecyclingAllocator {
 public:
  using value_type = T;

  RecyclingAllocator() = default;
  template <class Other>
  RecyclingAllocator(const RecyclingAllocator<Other>&) {}  // NOLINT(google-explicit-constructor)

  T* allocate([[maybe_unused]] std::size_t count) {
    static_assert(sizeof(T) >= sizeof(Spare) && alignof(T) <= __STDCPP_DEFAULT_NEW_ALIGNMENT__);
    assert(count == 1);
    if (!spares_.first) return static_cast<T*>(allocate_from_heap());
    ++spares_.room;
    return static_cast<T*>(static_cast<void*>(std::exchange(spares_.first, spares_.first->next)));
  }

  void deallocate(T* block, std::size_t) {
    if (spares_.room == 0) return ::operator delete(block);
    --spares_.room;
    spares_.first = new (block) Spare{spares_.first};
  }

  friend bool operator==(RecyclingAllocator, RecyclingAllocator) { return true; }

 private:
#ifdef __SANITIZE_ADDRESS__
  static constexpr std::size_t kMostSpares = 0;  // The sanitizer has to see each release.
#else
  static constexpr std::size_t kMostSpares = 1024;
#endif

  struct Spare {
    Spare* next;
  };
  /// It has no destructor, so the thread can reach it without a check, and even while it ends.
  struct Spares {
    Spare* first;
    std::size_t room;
  };
  struct SparesOwner {
    SparesOwner() { spares_.room = kMostSpares; }
    SparesOwner(const SparesOwner&) = delete;
    SparesOwner& operator=(const SparesOwner&) = delete;
    ~SparesOwner() {
      spares_.room = 0;
      while (spares_.first) ::operator delete(std::exchange(spares_.first, spares_.first->next));
    }
  };

  [[gnu::noinline]] static void* allocate_from_heap() {
    thread_local const SparesOwner owner;
    return ::operator new(sizeof(T));
  }

  static inline thread_local constinit Spares spares_{};
};

}  // namespace braid
