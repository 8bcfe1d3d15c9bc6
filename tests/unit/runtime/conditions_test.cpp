// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "runtime/loop.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace braid {
namespace {

struct TwoLoops {
  SimWorld world{SimOptions{}};
  SimNode& node = world.add_node("node", 2);
  Loop &first = node.loop(0), &second = node.loop(1);
  bool flag = false;
  std::size_t evaluations = 0;
  std::optional<std::int64_t> finished_at_ms;

  TwoLoops() {
    for (Loop* each : {&first, &second}) each->conditions().set_node({&first, &second});
  }
  void await_flag(Loop& loop, std::int64_t limit_ms = Conditions::kNoLimit) {
    loop.post([=, this, &loop] {
      loop.when([this] { return ++evaluations, flag; }, [this, &loop] { finished_at_ms = loop.now_ms(); }, limit_ms);
    });
  }
};

}  // namespace

TEST_CASE_METHOD(TwoLoops, "a condition is met in the turn that makes it true, on whichever loop", "[conditions]") {
  Loop& changer = GENERATE(true, false) ? first : second;
  std::int64_t changed_at_ms = 0;
  await_flag(first);
  changer.post([&] { changer.after(777, [&] { flag = true, changed_at_ms = changer.now_ms(); }); });
  world.run_for(2000);
  REQUIRE(finished_at_ms);
  CHECK(*finished_at_ms - changed_at_ms <= 1);
}

TEST_CASE_METHOD(TwoLoops, "loops that only wait do not wake each other", "[conditions]") {
  const std::size_t waiters = GENERATE(1, 1000);
  for (std::size_t i = 0; i < waiters; ++i) await_flag(first), await_flag(second);
  world.run_for(1000);
  const std::size_t settled = evaluations;
  world.run_for(60'000);
  CHECK(evaluations == settled);
  CHECK_FALSE(finished_at_ms);
}

TEST_CASE_METHOD(TwoLoops, "a wait for a condition ends at its limit", "[conditions]") {
  const std::int64_t began_ms = first.now_ms();
  await_flag(first, 300);
  world.run_for(1000);
  REQUIRE(finished_at_ms);
  CHECK(*finished_at_ms - began_ms >= 300);
  CHECK(*finished_at_ms - began_ms <= 305);
}

}  // namespace braid
