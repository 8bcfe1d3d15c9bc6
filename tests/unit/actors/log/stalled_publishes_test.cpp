// Braid, Apache-2.0.
#include "actors/log/calls/stalled_publishes.hpp"

#include <catch2/catch.hpp>

#include "runtime/simulation/sim_world.hpp"

namespace braid::calls {
namespace {

/// A loop keeps 2 MiB of this budget for stalled shards while memory is short, which it is beyond 8 MiB in flight.
struct SmallBudget {
  static constexpr std::uint64_t kMiB = 1u << 20;

  SimWorld world{{}};
  MemoryBudget budget{64 * kMiB};
  BudgetShare in_flight{budget};
  StalledPublishes stalls{world.add_node("one").loop(), budget, 2};
};

}  // namespace

TEST_CASE_METHOD(SmallBudget, "a shard is stalled when its oldest publish has outlasted a failover") {
  world.run_for(4000);
  CHECK_FALSE(stalls.is_overdue(0));
  in_flight.set(65 * kMiB);
  CHECK(stalls.is_overdue(0));
  stalls.begin_pass();
  CHECK(stalls.is_stalled(ShardId{1}, 0));
  CHECK(stalls.is_stalled(ShardId{1}, 4000));
  CHECK_FALSE(stalls.is_stalled(ShardId{2}, 4000));
}

TEST_CASE_METHOD(SmallBudget,
                 "publishes for a stalled shard are refused only while memory is short, and without gaps") {
  in_flight.set(7 * kMiB);
  stalls.begin_pass();
  CHECK_FALSE(stalls.must_refuse(1, 7 * kMiB));

  in_flight.set(9 * kMiB);
  stalls.begin_pass();
  CHECK_FALSE(stalls.must_refuse(1, kMiB));
  CHECK(stalls.must_refuse(1, kMiB));
  CHECK(stalls.must_refuse(1, 10));
  CHECK_FALSE(stalls.must_refuse(2, 10));
}

}  // namespace braid::calls
