// Braid, Apache-2.0.
//
// Which lateness of a loop's timers keeps it from judging a peer's silence.
#include "runtime/uv/standstills.hpp"

#include <catch2/catch.hpp>

TEST_CASE("A loop that is always a little late comes to judge its peers, but not behind a long standstill") {
  braid::Standstills standstills;
  std::int64_t now_ms = 1'000'000;
  const auto stood_still = [&](std::int64_t on_time_ms, std::int64_t late_ms) {
    now_ms += on_time_ms + late_ms;
    return standstills.note(now_ms - late_ms, now_ms);
  };
  const std::int64_t between_ms = GENERATE(0, 500);
  CHECK_FALSE(stood_still(0, 100));
  CHECK(stood_still(between_ms, 400));
  CHECK(stood_still(between_ms, 400));
  for (int i = 0; i < 30; ++i) stood_still(between_ms, 400);
  for (int i = 0; i < 100; ++i) REQUIRE_FALSE(stood_still(between_ms, 400));
  SECTION("long ones always count, and so does what hinders catching up behind them") {
    for (int i = 0; i < 5; ++i) CHECK(stood_still(0, 30'000));
    CHECK(stood_still(0, 400));
  }
  SECTION("short ones count again when it has been on time") {
    CHECK(stood_still(5000, 400));
  }
}
