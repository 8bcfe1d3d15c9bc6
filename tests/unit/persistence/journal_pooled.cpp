// Braid, Apache-2.0.
#include <array>
#include <catch2/catch.hpp>
#include <list>
#include <thread>

#include "persistence/journal/pooled.hpp"
#include "support/heap.hpp"

// A node that starts anew has new threads for its loops, and its journals are closed when the old ones have ended.
TEST_CASE("what a thread that has ended had of the pool is there for the next") {
  using Block = std::array<char, 100>;
  const auto live_and_end = [] {
    std::list<Block, braid::journal::Pooled<Block>> rows;
    std::thread([&] { rows.resize(20'000); }).join();
  };
  live_and_end();
  const std::size_t before = braid::test::heap_bytes_in_use();
  for (int i = 0; i < 5; ++i) live_and_end();
  CHECK(braid::test::heap_bytes_in_use() < before + 1'000'000);
}
