// Braid, Apache-2.0.
#include "actors/sessions/due_queue.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <random>
#include <vector>

#include "support/seed.hpp"

using namespace braid;
using namespace braid::mqtt;

namespace {
struct One {
  std::uint32_t place = not_due;
  std::int64_t due_us = 0;
};
struct PlaceOfOne {
  std::uint32_t& operator()(One* one) const { return one->place; }
};
}  // namespace

TEST_CASE("whoever is due next is in front, whatever came and went before") {
  std::mt19937_64 random(test_seed());
  std::vector<One> all(500);
  DueQueue<One*, PlaceOfOne> queue;
  for (int i = 0; i < 20000; ++i) {
    One& one = all[random() % all.size()];
    if (one.place != not_due) {
      queue.erase(&one);
      CHECK(one.place == not_due);
    } else {
      one.due_us = static_cast<std::int64_t>(random() % 1000);
      queue.insert(&one, one.due_us);
    }
    std::size_t waiting = 0;
    std::int64_t next_us = INT64_MAX;
    for (const One& other : all) {
      if (other.place == not_due) continue;
      ++waiting;
      next_us = std::min(next_us, other.due_us);
    }
    REQUIRE(queue.size() == waiting);
    if (waiting == 0) continue;
    REQUIRE(queue.next_us() == next_us);
    REQUIRE(queue.next()->due_us == next_us);
  }
}
