// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "cluster/shards/copy.hpp"

namespace braid::cluster {
namespace {

/// MiB a second that a follower gets which asks for the next piece as soon as it has one.
double copied_beside(std::uint64_t written_mib_per_second, std::uint64_t budget_mib_per_second) {
  CopyPace pace;
  std::int64_t now_us = 0;
  std::uint64_t copied = 0;
  while (now_us < 11'000'000) {
    const std::uint32_t bytes = pace.piece_bytes(now_us);
    const std::int64_t took_us = 100 + 1000 * pace.delay_ms(bytes, budget_mib_per_second << 20, now_us);
    pace.count_written((written_mib_per_second << 20) * static_cast<std::uint64_t>(took_us) / 1'000'000);
    if ((now_us += took_us) > 1'000'100) copied += bytes;
  }
  return static_cast<double>(copied) / (10 << 20);
}

TEST_CASE("a copy leaves clients room, and gains on them all the same", "[shards]") {
  CHECK(copied_beside(0, 100) > 1000);  // only the follower's budget holds it back
  CHECK(copied_beside(1, 100) == Approx(10).epsilon(0.05));
  CHECK(copied_beside(10, 100) == Approx(40).epsilon(0.05));
  CHECK(copied_beside(50, 100) == Approx(100).epsilon(0.05));
}

TEST_CASE("no piece of a copy waits until its follower asks again", "[shards]") {
  CopyPace pace;
  pace.count_written(1000);
  (void)pace.piece_bytes(1'000'000);
  for (int i = 0; i < 8; ++i) CHECK(pace.delay_ms(100 << 20, 1 << 20, 1'000'000) < 250);
}

}  // namespace
}  // namespace braid::cluster
