// Braid, Apache-2.0.
#include "persistence/journal/pooled.hpp"

#include <cstdint>
#include <memory_resource>

namespace braid::journal {
namespace {

#ifdef __SANITIZE_ADDRESS__
constexpr std::size_t kMostPooledBytes = 0;  // it would see no mistake within the pool
#else
constexpr std::size_t kMostPooledBytes = 512;
#endif

std::pmr::memory_resource& source_of(std::size_t bytes) {
  // Chunks are searched one by one for a free block, so they have to be few. Never destroyed: a journal may outlive it.
  static auto& pool = *new std::pmr::synchronized_pool_resource(
      {.max_blocks_per_chunk = 1 << 15, .largest_required_pool_block = kMostPooledBytes});
  return bytes <= kMostPooledBytes ? pool : *std::pmr::new_delete_resource();
}

}  // namespace

void* allocate_pooled(std::size_t bytes) {
  return source_of(bytes).allocate(bytes, alignof(std::uint64_t));
}

void free_pooled(void* block, std::size_t bytes) {
  source_of(bytes).deallocate(block, bytes, alignof(std::uint64_t));
}

}  // namespace braid::journal
