// Braid, Apache-2.0.
#include "persistence/journal/pooled.hpp"

#include <cstdint>
#include <memory_resource>
#include <mutex>
#include <new>

namespace braid::journal {
namespace {

#ifdef __SANITIZE_ADDRESS__
constexpr std::size_t kMostPooledBytes = 0;  // it would see no mistake within the pool
#else
constexpr std::size_t kMostPooledBytes = 512;
#endif

/// Not the library's synchronized pool: that has chunks for each thread, and never again uses those of one that has
/// ended. A node's loops are new threads whenever it starts anew.
struct SharedPool {
  std::mutex mutex;
  // Chunks are searched one by one for a free block, so they have to be few.
  std::pmr::unsynchronized_pool_resource blocks{
      std::pmr::pool_options{.max_blocks_per_chunk = 1 << 15, .largest_required_pool_block = kMostPooledBytes}};
};

/// Never destroyed: a journal may outlive it.
SharedPool& shared_pool() {
  static SharedPool& pool = *new SharedPool;
  return pool;
}

}  // namespace

void* allocate_pooled(std::size_t bytes) {
  if (bytes > kMostPooledBytes) return ::operator new(bytes);
  const std::lock_guard lock(shared_pool().mutex);
  return shared_pool().blocks.allocate(bytes, alignof(std::uint64_t));
}

void free_pooled(void* block, std::size_t bytes) {
  if (bytes > kMostPooledBytes) return ::operator delete(block);
  const std::lock_guard lock(shared_pool().mutex);
  shared_pool().blocks.deallocate(block, bytes, alignof(std::uint64_t));
}

}  // namespace braid::journal
