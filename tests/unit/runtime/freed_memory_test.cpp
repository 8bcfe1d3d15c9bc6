// Braid, Apache-2.0.
//
// What was given up is the system's again, also where the C library would keep it.
#include "runtime/freed_memory.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <catch2/catch.hpp>
#include <cstdint>
#include <memory>

#include "runtime/thread_sanitizer.hpp"
#include "unit/runtime/support.hpp"

using namespace braid;
using namespace braid::test;

#if !defined(__SANITIZE_ADDRESS__) && !defined(BRAID_THREAD_SANITIZER)  // which have heaps of their own

namespace {

constexpr std::size_t kSpentBlocks = 96, kSpentBlockBytes = 32 << 10;
using SpentPlaces = std::array<std::uintptr_t, kSpentBlocks>;

/// Fills 3 MiB of this thread's heap and frees them. Tells the middle of each block.
SpentPlaces spend_some_heap() {
  std::array<std::unique_ptr<char[]>, kSpentBlocks> blocks;
  SpentPlaces places{};
  for (std::size_t i = 0; i < kSpentBlocks; ++i) {
    blocks[i] = std::make_unique<char[]>(kSpentBlockBytes);
    char* const middle = &blocks[i][kSpentBlockBytes / 2];
    *static_cast<volatile char*>(middle) = 1;
    places[i] = reinterpret_cast<std::uintptr_t>(middle);
  }
  return places;
}

bool is_resident_place(std::uintptr_t place) {
  const std::uintptr_t page = place - place % static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  unsigned char state = 0;
  return ::mincore(reinterpret_cast<void*>(page), 1, &state) == 0 && (state & 1) != 0;
}

}  // namespace

TEST_CASE("What was freed at the end of a thread's heap goes back to the system with the rest") {
  const std::jthread watch = keep_little_freed_memory(std::uint64_t{1} << 50);
  Inbox<SpentPlaces> spent;
  NodeRuntime runtime(options(1));
  runtime.start();
  const auto spend = [&spent] { spent.put(spend_some_heap()); };
  SECTION("of a loop") {
    runtime.run_on(0, spend);
  }
  SECTION("of a thread that works for one") {
    runtime.run_on(0, [&] { runtime.loop(0).offload(spend, [] {}); });
  }
  const auto places = spent.take();
  REQUIRE(places);

  return_freed_memory(64 << 20);
  CHECK(eventually(runtime, 0, [&] {
    return static_cast<std::size_t>(std::ranges::count_if(*places, is_resident_place)) < kSpentBlocks / 4;
  }));
}

#endif
