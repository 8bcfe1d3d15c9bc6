// Braid, Apache-2.0.
#include "runtime/recycling_allocator.hpp"

#include <array>
#include <catch2/catch.hpp>
#include <memory>
#include <thread>
#include <vector>

#include "support/heap.hpp"

using namespace braid;

namespace {

using Object = std::array<std::size_t, 25>;

std::vector<std::shared_ptr<Object>> make_objects(std::size_t count) {
  std::vector<std::shared_ptr<Object>> made;
  for (std::size_t i = 0; i < count; ++i)
    made.push_back(std::allocate_shared<Object>(RecyclingAllocator<Object>(), Object{i}));
  return made;
}

}  // namespace

TEST_CASE("recycled blocks are handed out once, also when another thread has allocated them") {
  std::vector<std::shared_ptr<Object>> foreign;
  std::thread([&] { foreign = make_objects(3000); }).join();
  const auto kept = make_objects(100);
  foreign.clear();
  const auto later = make_objects(3000);
  for (const auto* objects : {&kept, &later})
    for (std::size_t i = 0; i < objects->size(); ++i) REQUIRE((*objects)[i]->front() == i);
}

TEST_CASE("a thread keeps few recycled blocks, and none after its end") {
  std::thread([] { make_objects(1); }).join();
  const auto before = test::heap_bytes_in_use();
  auto while_running = before;
  std::thread([&] {
    make_objects(50'000);
    while_running = test::heap_bytes_in_use();
  }).join();
  CHECK(while_running <= before + 300'000);
  CHECK(test::heap_bytes_in_use() <= before + 20'000);
}
