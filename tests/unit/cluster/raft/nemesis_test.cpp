// Braid, Apache-2.0.
//
// Many runs of the nemesis. A failure names the seed of its own run; with that in BRAID_TEST_SEED it is the first.
#include "unit/cluster/raft/nemesis.hpp"

#include <catch2/catch.hpp>

#include "support/long.hpp"
#include "support/seed.hpp"

namespace braid::raft::testing {
namespace {

Reached run_nemesis(std::uint64_t first_seed, int runs) {
  Reached reached;
  for (auto seed = first_seed; runs-- > 0; ++seed) {
    INFO("BRAID_TEST_SEED=" << seed);
    Nemesis nemesis(seed, reached);
    REQUIRE_NOTHROW(nemesis.wreak_havoc(8000));
    REQUIRE_NOTHROW(nemesis.expect_recovery());
  }
  return reached;
}

}  // namespace

TEST_CASE("Raft is safe under any faults and live after them", "[raft][long]") {
  const int runs = how_many(300, 10'000);
  const auto [leaders, commits, truncations, snapshots, loads, changes, reads, wipes, terms_of_learners] =
      run_nemesis(test_seed(), runs);
  CAPTURE(leaders, commits, truncations, snapshots, loads, changes, reads, wipes, terms_of_learners);
  CHECK(std::min({leaders, commits, truncations, snapshots, loads, changes, reads, wipes}) > runs / 10u);
  CHECK(terms_of_learners > runs / 50u);
}

TEST_CASE("a seed of the nemesis replays", "[raft]") {
  const auto seed = test_seed();
  CHECK(run_nemesis(seed, 3) == run_nemesis(seed, 3));
}

}  // namespace braid::raft::testing
