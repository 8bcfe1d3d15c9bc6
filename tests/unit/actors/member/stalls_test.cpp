// Braid, Apache-2.0.
#include "actors/member/stalls.hpp"

#include <catch2/catch.hpp>

namespace braid::member {

TEST_CASE("a node is stalled when it stands still behind another", "[member]") {
  Stalls stalls;
  const NodeId own{1}, peer{2};
  const auto stalled_at = [&](std::int64_t now_ms, std::uint64_t own_index, std::uint64_t its_index) {
    cluster::ReplicaStatus status{.replica = {own, 1}, .peers = {{peer, its_index}}};
    status.catalog.applied_index = own_index;
    stalls.watch(status, now_ms);
    return stalls.nodes();
  };
  CHECK(stalled_at(0, 5, 5).empty());
  CHECK(stalled_at(10'000, 9, 5).empty());  // the time at rest does not count
  CHECK(stalled_at(12'000, 20, 6).empty());
  CHECK(stalled_at(14'000, 30, 6).empty());  // nor that before its last step
  CHECK(stalled_at(15'000, 30, 6) == std::set{peer});

  const bool is_deposed = GENERATE(false, true);
  if (is_deposed) stalls.note_deposed(peer, 15'000);
  CHECK(stalled_at(16'000, 30, 31).empty());
  CHECK(stalled_at(19'000, 30, 31).empty() == is_deposed);
  CHECK(stalled_at(22'000, 30, 31) == std::set{own});
}

}  // namespace braid::member
