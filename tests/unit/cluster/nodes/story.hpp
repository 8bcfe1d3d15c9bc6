// Braid, Apache-2.0.
//
// What the stories of a cluster begin with.
#pragma once

#include <catch2/catch.hpp>

#include "sim_cluster.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

struct ThreeNodes : SimCluster {
  ThreeNodes() : SimCluster({.seed = test_seed()}, 3) {}
  ~ThreeNodes() { CHECK(history.violations == std::vector<std::string>{}); }

  Machine &n1 = machines[0], &n2 = machines[1], &n3 = machines[2];

  void require_whole() {
    const bool has_settled = settles();
    INFO(describe());
    REQUIRE(has_settled);
  }
  void require_says(const Machine& machine, std::string_view words) {
    const bool has_said = run_until([&] { return machine.says(words); });
    INFO(words << "\n" << describe());
    REQUIRE(has_said);
  }
  /// Yields the leader, then the others.
  std::array<Machine*, 3> form() {
    start_all();
    require_whole();
    std::array all{&n1, &n2, &n3};
    std::stable_partition(all.begin(), all.end(), [](const Machine* machine) { return machine->leads(); });
    return all;
  }
};

}  // namespace braid::cluster::test
