// Braid, Apache-2.0.
#include "runtime/freed_memory.hpp"

#include <malloc.h>

#include <atomic>

#include "runtime/loop.hpp"

namespace braid {

namespace {
/// A block of so many bytes is the system's as soon as it is freed. Requests of a usual size are smaller.
constexpr int kLargeBlockBytes = 2 << 20;
/// Kept at the end of each thread's heap.
constexpr int kKeptBytes = 4 << 20;

constexpr std::uint64_t kWorthReturningBytes = 16 << 20;

std::atomic<std::uint64_t> freed_bytes{0};  ///< since the last time
}  // namespace

void keep_little_freed_memory() {
  ::mallopt(M_MMAP_THRESHOLD, kLargeBlockBytes);
  ::mallopt(M_TRIM_THRESHOLD, kKeptBytes);
  // Else the small blocks that other threads freed are put together again with every message.
  ::mallopt(M_MXFAST, 0);
}

void return_freed_memory(Loop& loop, std::uint64_t bytes) {
  const std::uint64_t before = freed_bytes.fetch_add(bytes);
  if (before >= kWorthReturningBytes || before + bytes < kWorthReturningBytes) return;
  loop.post([&loop] {
    loop.offload(
        [] {
          freed_bytes = 0;
          ::malloc_trim(0);
        },
        [] {});
  });
}

}  // namespace braid
