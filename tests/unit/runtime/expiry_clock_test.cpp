// Braid, Apache-2.0.
#include "runtime/expiry_clock.hpp"

#include <catch2/catch.hpp>

#include "runtime/simulation/sim_world.hpp"

using namespace braid;

namespace {

constexpr std::int64_t kMinuteMs = 60'000, kDayMs = 24 * 60 * kMinuteMs;

struct Clocks {
  SimWorld world{{.seed = 1}};
  SimNode& node = world.add_node("one");
  ExpiryClock clock{node.loop()};
  /// How far the time for deletions is ahead of the time of day.
  std::int64_t ahead_ms() { return clock.now().value - node.loop().wall_clock().value; }
};

}  // namespace

TEST_CASE("The time for deletions is the time of day, however seldom somebody looks") {
  Clocks clocks;
  for (const std::int64_t pause : {std::int64_t{1}, std::int64_t{900}, kMinuteMs, kDayMs, std::int64_t{3}}) {
    CHECK(clocks.ahead_ms() == 0);
    clocks.world.run_for(pause);
  }
  CHECK(clocks.ahead_ms() == 0);
}

TEST_CASE("The time for deletions is never later than the majority's") {
  Clocks clocks;
  Loop& loop = clocks.node.loop();
  ExpiryClock::Limit limit = loop.wall_clock().value - loop.now_ms() - kDayMs;
  clocks.clock.obey(limit);
  clocks.world.run_for(kDayMs);
  CHECK(clocks.ahead_ms() == -kDayMs);
  CHECK(clocks.clock.at(loop.wall_clock()) == loop.wall_clock());
  limit += 2 * kDayMs;
  CHECK(clocks.ahead_ms() == 0);
}

TEST_CASE("A jump ahead counts when it has lasted, a step back at once") {
  Clocks clocks;
  CHECK(clocks.ahead_ms() == 0);
  for (int time = 0; time < 3; ++time) {
    clocks.world.run_for(kMinuteMs);
    clocks.node.jump_clock(kDayMs);
    for (int minute = 0; minute < 4; ++minute) {
      CHECK(clocks.ahead_ms() == -kDayMs);
      clocks.world.run_for(kMinuteMs);
    }
    clocks.node.jump_clock(-kDayMs);
    CHECK(std::abs(clocks.ahead_ms()) <= 1);
  }
  clocks.node.jump_clock(kDayMs);
  CHECK(clocks.ahead_ms() == -kDayMs);
  clocks.world.run_for(ExpiryClock::kBelievedAfterMs);
  CHECK(clocks.ahead_ms() == 0);
  clocks.node.jump_clock(-2 * kDayMs);
  CHECK(clocks.ahead_ms() == 0);
}
